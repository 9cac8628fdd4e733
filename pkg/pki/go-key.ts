import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { childrenOf, type DerValue, readDer, writeDer } from './der.ts';
import { bits, count, fields, hasShape, listOf, natural, oid, type Shape, sequence, tagged } from './der-shapes.ts';
import { curveFault } from './go-certificate.ts';
import { parsePem } from './pem.ts';
import { keyObjectOf } from './private-key.ts';
import type { PrivateKeyPem } from './secret.ts';

// The forms of a private key that are known to work in Go, from crypto/x509 and crypto/rsa. OpenSSL takes the numbers
// in a key on trust, and Go checks that they belong together.

/** What keeps Go from using this key, as the rest of a sentence about it, which quotes nothing of the key. */
export function keyFault(pem: PrivateKeyPem): string | undefined {
  const key = keyObjectOf(pem);
  const written = parsePem(pem.expose())[0]?.bytes ?? new Uint8Array();
  const isEc = key.asymmetricKeyType === 'ec';
  const curve = isEc ? curveFault(publicKeyInfo(key)) : undefined;
  if (curve !== undefined) return curve;
  const usual = key.export({ type: 'pkcs8', format: 'der' });
  const [, algorithm, wrapped] = partsOf(written);
  const isPkcs8 = algorithm?.tag === 0x30;
  if (isPkcs8 && !(hasShape(written, PKCS8) && namesSame(algorithm, partsOf(usual)[1]))) return UNUSUAL;
  const bare = (isPkcs8 ? wrapped?.content : written) ?? written;
  if (isEc) {
    if (!hasShape(bare, SEC1)) return UNUSUAL;
    const fits = publicKeyInfo(withDerivedPoint(key)).equals(publicKeyInfo(key));
    return fits ? undefined : 'holds a public key that does not belong to its private key';
  }
  if (key.asymmetricKeyType === 'rsa') return hasShape(bare, PKCS1) ? rsaFault(bare) : UNUSUAL;
  // The other keys are a seed: in an OCTET STRING for Ed25519, and under the tag [0] for ML-DSA.
  return hasShape(bare, ({ tag, content }) => (tag === 0x04 || tag === 0x80) && content.length === 32)
    ? undefined
    : UNUSUAL;
}

const UNUSUAL = 'is not in the usual DER encoding of its key type';

function version(...allowed: readonly number[]): Shape {
  return tagged(0x02, ([number = -1, more]) => allowed.includes(number) && more === undefined);
}

const PKCS8 = sequence(count(), tagged(0x30), tagged(0x04), [tagged(0xa0)], [tagged(0x81)]);
const SEC1 = sequence(version(1), tagged(0x04), [fields(0xa0, oid)], [fields(0xa1, bits)]);
const PKCS1 = sequence(version(0, 1), ...Array.from({ length: 8 }, () => natural), [
  listOf(sequence(natural, natural, natural)),
]);

function partsOf(der: Uint8Array): readonly DerValue[] {
  return childrenOf(readDer(der)[0]);
}

/** Whether two algorithm identifiers are equal, but for parameters that are NULL or absent. */
function namesSame(written: DerValue | undefined, usual: DerValue | undefined): boolean {
  const [one, other] = [written, usual].map((each) => Buffer.from(each?.content ?? []).toString('hex'));
  return one === other || `${one}0500` === other;
}

function publicKeyInfo(key: KeyObject): Buffer {
  return createPublicKey(key).export({ type: 'spki', format: 'der' });
}

/** An elliptic-curve key as Go sees it: Go ignores the public key that is stored in it, and computes its own. */
export function withDerivedPoint(key: KeyObject): KeyObject {
  const parts = partsOf(key.export({ type: 'sec1', format: 'der' })).filter(({ tag }) => tag !== 0xa1);
  return createPrivateKey({ key: writeDer(0x30, ...parts.map(({ whole }) => whole)), format: 'der', type: 'sec1' });
}

function rsaFault(pkcs1: Uint8Array): string | undefined {
  const numberOf = ({ content }: DerValue): bigint => BigInt(`0x${Buffer.from(content).toString('hex')}`);
  const parts = partsOf(pkcs1);
  const [n = 0n, e = 0n, d = 0n, p = 0n, q = 0n, dP, dQ, qInv = 0n] = parts.slice(1, 9).map(numberOf);
  if (e < 3n || e >= 2n ** 31n || e % 2n === 0n) return 'has an RSA exponent that is not odd, or not from 3 to 2^31';
  const further = parts.slice(9).flatMap(childrenOf);
  const primes = [p, q, ...further.flatMap((prime) => childrenOf(prime).slice(0, 1).map(numberOf))];
  const belong =
    primes.every((prime) => prime > 2n && (d * e) % (prime - 1n) === 1n) &&
    primes.reduce((product, prime) => product * prime) === n &&
    dP === d % (p - 1n) &&
    dQ === d % (q - 1n) &&
    qInv < p &&
    (qInv * q) % p === 1n;
  if (!belong) return 'has RSA numbers that do not belong together';
  const half = BigInt(n.toString(2).length) / 2n;
  const isWeak = d >> half === 0n || (further.length === 0 && (p > q ? p - q : q - p) >> (half - 100n) === 0n);
  return isWeak ? 'has RSA primes that are too close, or a private exponent that is too small' : undefined;
}
