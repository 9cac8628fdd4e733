import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { connect, createServer } from 'node:tls';
import { expect, it } from 'vitest';
import { ODD_CAS } from '../../test/builders/odd-cas.ts';
import { aRawCa, extension, hex, oid, sequence } from '../../test/builders/raw-ca.ts';
import { createCa } from './ca.ts';
import { parseCertificate } from './certificate.ts';
import { KEY_ALGORITHMS } from './key-types.ts';
import { toPkcs8 } from './private-key.ts';
import { everyKeyType, trusting } from './tls-options.ts';
import { readX509 } from './x509-fields.ts';

it.each([
  ['a usual CA', aRawCa()],
  ['a certificate that is no CA', aRawCa({ extensions: [extension('2.5.29.19', hex('3000'))] })],
  ['a CA that may not sign certificates', aRawCa({ extra: [extension('2.5.29.15', hex('03020780'))] })],
])('OpenSSL gets %s unchanged, at its own security level', (_what, { crt }) => {
  expect(trusting([parseCertificate(crt)])).toEqual({ ca: [crt], allowPartialTrustChain: true });
});

it('the copy of a CA that only Go accepts keeps its key and its limits', () => {
  const limits = ODD_CAS['name constraints']?.crt ?? '';
  const constraints = readX509(parseCertificate(limits).der).extensions.at(-1)?.value ?? hex('');
  const extra = [
    extension('2.5.29.30', constraints),
    extension('2.5.29.37', sequence(oid('1.3.6.1.5.5.7.3.2'))),
    extension('1.2.3', hex('0500'), true),
    extension('2.16.840.1.113730.1.1', hex('0500')),
  ];
  const ca = parseCertificate(aRawCa({ extra }).crt);

  const copy = new X509Certificate(String(trusting([ca]).ca));

  expect(copy.ca).toBe(true);
  expect(readX509(new Uint8Array(copy.raw))).toEqual({
    ...readX509(ca.der),
    extensions: readX509(ca.der).extensions.slice(0, -1),
  });
});

it.each(KEY_ALGORITHMS)('both sides of a connection can present an %s key', async (algorithm) => {
  const { certificate, key } = await createCa('talos', { now: Date.now(), algorithm });
  const options = { cert: certificate.pem, key: toPkcs8(key).expose(), rejectUnauthorized: false, ...everyKeyType() };
  const [near, far] = duplexPair();
  const server = createServer({ ...options, requestCert: true });
  server.emit('connection', far);
  const client = connect({ ...options, socket: near });

  const [[accepted]] = await Promise.all([once(server, 'secureConnection'), once(client, 'secureConnect')]);

  for (const side of [accepted, client]) expect(side.getPeerCertificate().raw).toEqual(Buffer.from(certificate.der));
  client.destroy();
});
