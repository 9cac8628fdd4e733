import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { aCa, anOddCertificate, MADE_AT } from '../../test/builders/certificates.ts';
import { run } from '../../test/support/run.ts';
import { childrenOf, readDer } from './der.ts';
import { KEY_ALGORITHMS, keyFamily } from './key-types.ts';
import { issueLeaf, talosAdminProfile } from './leaf.ts';
import { lintCa } from './lint.ts';
import { isMlDsa, withSeedOnly } from './ml-dsa.ts';
import { parsePem, writePemBlock } from './pem.ts';
import { keyFits, keyLabel, keyObjectOf, parsePrivateKey, toPkcs8 } from './private-key.ts';
import { parseServiceAccountKey } from './service-account-key.ts';
import { signCertificate } from './sign.ts';

const ca = await aCa('talos', { algorithm: 'ml-dsa-65' });
const pkcs8 = parsePem(ca.key.expose())[0].bytes;

function der(tag: number, ...parts: Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const length = content.length < 128 ? [content.length] : [0x82, content.length >> 8, content.length & 0xff];
  return Buffer.from([tag, ...length, ...content]);
}

/** The CA's key with another choice of private key (RFC 9881, section 6). */
function holding(choice: Uint8Array): Buffer {
  const [version, algorithm] = childrenOf(readDer(pkcs8)[0]);
  return der(0x30, version.whole, algorithm.whole, der(0x04, choice));
}

const [seed, expanded] = [pkcs8.subarray(-32), der(0x04, randomBytes(4_032))];
const both = holding(der(0x30, der(0x04, seed), expanded));

describe('the PEM label of an ML-DSA key', () => {
  const rulesFor = (label: string) =>
    lintCa({ ...ca, key: parsePrivateKey(writePemBlock(label, pkcs8)) }, { now: MADE_AT, name: 'the CA' }).map(
      ({ rule }) => rule,
    );

  it('may be PRIVATE KEY', () => {
    expect(rulesFor('PRIVATE KEY')).toEqual([]);
  });

  it.each(['ML-DSA ', 'ML-DSA-65 ', 'MLDSA65 ', 'ML DSA ', 'ML_DSA_65 ', 'POST-QUANTUM ', 'ML-DSA-'])(
    'must not be %sPRIVATE KEY on a new CA, although a stored key still opens',
    (prefix) => {
      const pem = writePemBlock(`${prefix}PRIVATE KEY`, pkcs8);
      const key = parsePrivateKey(pem);

      expect(rulesFor(`${prefix}PRIVATE KEY`)).toEqual(['key-label']);
      expect([key.expose(), keyFits(ca.certificate, key)]).toEqual([pem, true]);
      expect(toPkcs8(key).expose()).toBe(ca.key.expose());
    },
  );

  it.each(['EC PRIVATE KEY', 'RSA PRIVATE KEY', 'ED25519 PRIVATE KEY', 'ENCRYPTED PRIVATE KEY', 'ML-DSA KEY'])(
    'is not read if it is %s',
    (label) => {
      expect(() => parsePrivateKey(writePemBlock(label, pkcs8))).toThrow(/label must be PRIVATE KEY|encrypted/);
    },
  );

  it('is refused on any other key', async () => {
    const other = parsePem((await aCa('talos')).key.expose())[0].bytes;

    expect(() => parsePrivateKey(writePemBlock('ML-DSA PRIVATE KEY', other))).toThrow('found ML-DSA PRIVATE KEY');
  });
});

describe('the form of an ML-DSA key', () => {
  it.each([
    ['its seed and its expanded form', both, /Convert it.*openssl pkey -provparam ml-dsa.output_formats=seed-only/],
    ['only its expanded form', holding(expanded), /has no seed.*openssl genpkey -algorithm ml-dsa-65 .*seed-only/],
    ['a seed without a tag', holding(seed), /has no seed/],
    ['a short seed', holding(der(0x80, seed.subarray(1))), /has no seed/],
  ])('is refused with %s', (_, bytes, message) => {
    expect(() => parsePrivateKey(writePemBlock('ML-DSA PRIVATE KEY', bytes))).toThrow(message);
  });

  it('is written with the seed alone, whatever Node.js exports', () => {
    expect(withSeedOnly(both)).toEqual(pkcs8);
    expect(Buffer.from(pkcs8)).toEqual(holding(der(0x80, seed)));
  });
});

describe('an ML-DSA CA', () => {
  it.each(KEY_ALGORITHMS.filter(isMlDsa))('gives a leaf its %s and the label PRIVATE KEY', async (algorithm) => {
    const signer = await aCa('talos', { algorithm });

    const leaf = await issueLeaf(signer, talosAdminProfile({ now: MADE_AT }));

    expect([leaf.certificate.algorithm, keyLabel(leaf.key)]).toEqual([algorithm, 'PRIVATE KEY']);
    expect(keyFamily(leaf.certificate)).toBe(algorithm);
  });

  it.each([
    [0, ['path-length']],
    [1, []],
  ])('must allow the intermediate that Ichor connects through: path length %i', async (pathLength, rules) => {
    const signingAlgorithm = { name: 'ML-DSA-44' };
    const pair = generateKeyPairSync('ml-dsa-44');
    const keys = {
      publicKey: pair.publicKey.toCryptoKey(signingAlgorithm, true, ['verify']),
      privateKey: pair.privateKey.toCryptoKey(signingAlgorithm, true, ['sign']),
    };
    const { certificate } = await anOddCertificate({ keys, signingAlgorithm, pathLength });

    expect(lintCa({ certificate }, { now: MADE_AT, name: 'it' }).map(({ rule }) => rule)).toEqual(rules);
  });

  it('is refused as an intermediate under another parameter set', async () => {
    const root = await aCa('talos', { algorithm: 'ml-dsa-87' });
    const certificate = await signCertificate(
      {
        ...{ subject: { cn: 'below' }, issuer: { o: ['talos'] }, serial: Uint8Array.of(1), isCa: true },
        ...{ notBefore: MADE_AT, notAfter: MADE_AT + 1e9, keyUsages: ['keyCertSign'] },
        extendedKeyUsages: ['server', 'client'],
      },
      { subject: keyObjectOf(ca.key), issuer: keyObjectOf(root.key) },
    );

    expect(lintCa({ certificate }, { now: MADE_AT, name: 'it', allowIntermediate: true })).toMatchObject([
      { message: expect.stringContaining('has an ml-dsa-65 key and is signed with ML-DSA-87') },
    ]);
  });

  it('has a key that cannot sign service-account tokens', () => {
    expect(() => parseServiceAccountKey(ca.key)).toThrow('found ml-dsa-65');
  });

  it('is refused by a Node.js without ML-DSA, which the error says', async () => {
    const script = `import crypto from 'node:crypto';
      crypto.generateKeyPairSync = () => { throw new TypeError('not a supported key type'); };
      (await import('node:module')).syncBuiltinESMExports();
      const pki = await import(${JSON.stringify(join(import.meta.dirname, 'index.ts'))});
      for (const use of [
        () => pki.parseCertificate(process.env.CERTIFICATE),
        () => pki.parsePrivateKey(process.env.KEY),
        () => pki.createCa('talos', { now: 0, algorithm: 'ml-dsa-65' }),
      ]) await Promise.try(use).catch(({ message }) => console.log(message));`;
    const env = { CERTIFICATE: ca.certificate.pem, KEY: ca.key.expose() };

    const { stdout } = await run(process.execPath, ['--input-type=module', '-e', script], { env });

    expect(stdout.match(/the key is ml-dsa-65, and this Node\.js .* has no ML-DSA/g)).toHaveLength(3);
  });
});
