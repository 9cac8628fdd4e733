import { createPrivateKey, X509Certificate } from 'node:crypto';
import { CA_TARGETS } from '../../../../api/v1alpha1/index.ts';
import type { Mint } from '../../../../internal/simulator/mint.ts';
import { readX509 } from '../../../../pkg/pki/index.ts';
import type { Checker } from '../run.ts';

/**
 * Checks invariant S19: every stored CA matches its key, and shares no key, serial number or identifier with an old CA.
 */
export function soundRecord(): Checker {
  let seen: string | undefined;
  return {
    property: 'S19 sound record',
    check({ store: { record }, world: { mint } }) {
      if (record === seen || record === undefined) return undefined;
      seen = record;
      const known = verdicts.get(mint) ?? new Map<string, string | undefined>();
      if (!known.has(record)) verdicts.set(mint, known.set(record, flawOfRecord(record, mint)));
      return known.get(record);
    },
  };
}

/** Caches the result for each rotation record, because runs that share pre-generated CAs write the same few records. */
const verdicts = new WeakMap<Mint, Map<string, string | undefined>>();

/** Parses the record's text directly, because the product's parser contains the checks that are under test. */
function flawOfRecord(record: string, mint: Mint): string | undefined {
  const olds = CA_TARGETS.map((target) => new X509Certificate(mint.ca(target, 0).certificate.pem));
  for (const [, name, crt = '', key = ''] of record.matchAll(/(\w+):\s+crt: (\S+)\s+key: (\S+)/g)) {
    const flaw = flawOf(new X509Certificate(Buffer.from(crt, 'base64')), Buffer.from(key, 'base64').toString(), olds);
    if (flaw !== undefined) return `the new ${name} CA was stored although it ${flaw}`;
  }
  return undefined;
}

function flawOf(ca: X509Certificate, key: string, olds: readonly X509Certificate[]): string | undefined {
  // Talos has a label of its own for PKCS #8, which OpenSSL does not know.
  if (!ca.checkPrivateKey(createPrivateKey(key.replaceAll('ED25519 ', '')))) return 'does not fit its key';
  if (ca.serialNumber.length < 16) return 'has a serial number of less than 64 bits';
  if (olds.some((old) => keyOf(old).equals(keyOf(ca)))) return 'has the key of an old one';
  if (olds.some((old) => old.serialNumber === ca.serialNumber)) return 'has the serial number of an old one';
  const isTwin = olds.some((old) => old.subject === ca.subject && identifierOf(old) === identifierOf(ca));
  return isTwin ? 'has the subject and the key identifier of an old one' : undefined;
}

/**
 * Keys are compared as bytes. `KeyObject.equals` on keys of different algorithms leaves an error in OpenSSL's queue,
 * which makes the next attempt to read a key fail.
 */
function keyOf({ publicKey }: X509Certificate): Buffer {
  return publicKey.export({ type: 'spki', format: 'der' });
}

function identifierOf({ raw }: X509Certificate): string | undefined {
  return readX509(raw).subjectKeyId?.join();
}
