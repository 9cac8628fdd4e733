import { createECDH, generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { ODD_CAS, ORDINARY_CAS } from '../../test/builders/odd-cas.ts';
import { aRawCa, rsaKey } from '../../test/builders/raw-ca.ts';
import { CLIENT_PAIRS, chainsPresented, replaceCa, replaceServiceAccountKey } from '../../test/support/foreign-keys.ts';
import { childrenOf, readDer, writeDer } from './der.ts';
import { certificatesInUse, checkChainOrder, clientKeyInUse, keyInUse, scanCertificatesInUse } from './in-use.ts';
import { writePemBlock } from './pem.ts';
import { parseServiceAccountKey } from './service-account-key.ts';

describe('what a cluster already runs with', () => {
  const slow = /RSA$|2056/;
  it.each(Object.entries(ODD_CAS).filter(([name]) => !slow.test(name)))('can be replaced: a CA with %s', (_name, ca) =>
    expect(replaceCa(ca)).resolves.toBeUndefined(),
  );

  it('can be replaced: a CA for any extended key usage', () =>
    expect(replaceCa(ORDINARY_CAS['any extended key usage'] ?? aRawCa())).resolves.toBeUndefined());

  it('can be replaced: a service-account key of 1024 bits', async () => {
    const key = rsaKey(1024).export({ type: 'pkcs1', format: 'pem' }).toString();

    await expect(replaceServiceAccountKey(key)).resolves.toBeUndefined();
  });

  it('has the public key that Go computes: a service-account key that stores a compressed point', () => {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
    const usual = privateKey.export({ type: 'sec1', format: 'der' });
    const [version, scalar, curve] = childrenOf(readDer(usual)[0]);
    const ecdh = createECDH('prime256v1');
    ecdh.setPrivateKey(scalar.content);
    const point = writeDer(0xa1, writeDer(0x03, Uint8Array.of(0), ecdh.getPublicKey(null, 'compressed')));
    const compressed = writeDer(0x30, version.whole, scalar.whole, curve.whole, point);

    const [odd, plain] = [compressed, usual].map((der) => parseServiceAccountKey(writePemBlock('EC PRIVATE KEY', der)));

    expect([odd.publicKey, odd.fingerprint]).toEqual([plain.publicKey, plain.fingerprint]);
  });

  it("has a client's own certificate first in its chain", () => {
    const [own, issuer] = [aRawCa(), aRawCa()];
    const check = (text: string) => () => checkChainOrder(certificatesInUse(text), clientKeyInUse(own.key), 'crt');

    expect(check(own.crt + issuer.crt)).not.toThrow();
    expect(check(issuer.crt + own.crt)).toThrow(/crt.*the first certificate does not match the key/);
  });

  it.each(['a chain', 'one file for both'])('is presented whole by a client: %s', async (name) => {
    expect(await chainsPresented(CLIENT_PAIRS[name] ?? aRawCa())).toEqual([2, 2]);
  });
});

describe('a text with more than Go reads', () => {
  const [one, other] = [aRawCa(), aRawCa()];

  it('has a problem if a certificate would be lost, but still gives the others', () => {
    const text = one.crt + other.crt.replace('\n', '\n*');

    expect(scanCertificatesInUse(text).problems).toMatchObject([{ kind: 'broken' }]);
    expect(certificatesInUse(text).map(({ pem }) => pem)).toEqual([one.crt]);
  });

  it('gives a client its key after EC PARAMETERS, where Talos finds none', () => {
    const text = writePemBlock('EC PARAMETERS', Uint8Array.of(5, 0)) + one.key;

    expect(clientKeyInUse(text).expose()).toBe(one.key);
    expect(() => keyInUse(text, 'machine.ca')).toThrow('machine.ca: Talos reads only the first PEM block');
  });

  it.each([
    one.key.replaceAll('PRIVATE', 'ENCRYPTED PRIVATE'),
    one.key.replace('\n', '\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n'),
  ])('is refused if its key is encrypted (%#)', (text) => {
    expect(() => clientKeyInUse(text)).toThrow('decrypt it first');
  });
});
