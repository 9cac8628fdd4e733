import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { connect, createServer } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { ODD_CAS } from '../../test/builders/odd-cas.ts';
import {
  aRawCa,
  commonName,
  ecKey,
  extension,
  hex,
  IS_CA,
  oid,
  type RawCa,
  sequence,
  text,
} from '../../test/builders/raw-ca.ts';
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

/** Why a client that trusts only `anchor` refuses a server with this certificate, or null. */
async function refusalOf(anchor: RawCa, { crt, key }: RawCa): Promise<unknown> {
  const [near, far] = duplexPair();
  createServer({ cert: crt, key }).emit('connection', far);
  const trust = trusting([parseCertificate(anchor.crt)]);
  const client = connect({ ...trust, socket: near, servername: 'api', rejectUnauthorized: false });
  await once(client, 'secureConnect');
  client.destroy();
  return client.authorizationError;
}

describe.each([
  ['alone', []],
  ['beside serverAuth', [oid('1.3.6.1.5.5.7.3.1')]],
])('an anchor with any extended key usage, %s,', (_what, more) => {
  const [key, subject] = [ecKey(), commonName(text(0x0c, 'Anchor'))];
  const name = extension('2.5.29.17', sequence(text(0x82, 'api')));
  const any = extension('2.5.29.37', sequence(oid('2.5.29.37.0'), ...more));
  const anchor = (...extensions: Uint8Array[]) => aRawCa({ key, subject, extensions: [name, any, ...extensions] });
  const leaf = (...extra: Uint8Array[]) => aRawCa({ signer: key, issuer: subject, extensions: [name, ...extra] });

  it('may be the certificate that the server presents', async () => {
    for (const pinned of [anchor(IS_CA), anchor()]) expect(await refusalOf(pinned, pinned)).toBeNull();
  });

  it('vouches only as a CA, and only for its own server certificates', async () => {
    const forClients = extension('2.5.29.37', sequence(oid('1.3.6.1.5.5.7.3.2')));

    expect(await refusalOf(anchor(IS_CA), leaf())).toBeNull();
    expect(await refusalOf(anchor(), leaf())).not.toBeNull();
    expect(await refusalOf(anchor(IS_CA, extension('2.5.29.15', hex('03020780'))), leaf())).not.toBeNull();
    expect(await refusalOf(anchor(IS_CA), leaf(forClients))).not.toBeNull();
    expect(await refusalOf(anchor(IS_CA), aRawCa({ subject, extensions: [name, any, IS_CA] }))).not.toBeNull();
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
