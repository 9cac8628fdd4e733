import type { Scalar } from 'yaml';
import {
  type Certificate,
  type Fingerprint,
  keyFingerprint,
  keyInUse,
  PkiError,
  type PublicKey,
  parsePublicKeys,
  Secret,
  scanCertificatesInUse,
} from '../pki/index.ts';
import type { Access } from './access.ts';
import { MachineConfigError } from './error.ts';
import { placeAt } from './yaml/source.ts';

/** A YAML scalar with its field path, for errors. */
export interface ScalarField {
  readonly scalar: Scalar.Parsed;
  readonly path: string;
}

/** The error for an invalid field value. */
export function badValue(access: Access, { scalar, path }: ScalarField, message: string): MachineConfigError {
  return new MachineConfigError('bad-value', message, placeAt(access.config, scalar.range[0], path));
}

/**
 * Decodes a base64 field as Go does: line breaks are ignored, and other stray characters are refused.
 *
 * @throws {MachineConfigError} `bad-value`.
 */
export function fromBase64(access: Access, field: ScalarField): string {
  const text = String(field.scalar.value).replaceAll(/[\r\n]/g, '');
  if (text === '******')
    throw badValue(access, field, 'the key is hidden (******); read the configuration as os:admin');
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text)) {
    throw badValue(access, field, 'expected base64 of PEM text');
  }
  return Buffer.from(text, 'base64').toString('utf8');
}

/**
 * Every certificate in a field, in order. Duplicates and other blocks are allowed. A broken certificate is refused,
 * because Go would drop it silently.
 *
 * @throws {MachineConfigError} `bad-value` with the line of the field.
 */
export function certificatesIn(access: Access, field: ScalarField, pem: string): Certificate[] {
  const blocks = pem.split(/(?<=-----END CERTIFICATE-----\n)/).map((block) => access.known.certificates.get(block));
  if (blocks.every((block) => block !== undefined)) return blocks;
  const { certificates, problems } = scanCertificatesInUse(pem);
  const [problem] = problems;
  if (problem !== undefined) throw badValue(access, field, problem.message);
  return [...certificates];
}

/**
 * The fingerprint of the public half of a private key.
 *
 * @throws {MachineConfigError} `bad-value` if the text is not a private key. The error contains no key bytes.
 */
export function keyFingerprintIn(
  access: Access,
  field: ScalarField,
  pem: string,
  certificate?: Certificate,
): Fingerprint {
  const held = Secret.of('private-key', pem);
  const known = access.known.keys.find(({ key }) => key.equals(held));
  return known?.fingerprint ?? translated(access, field, () => keyFingerprint(keyInUse(held, undefined, certificate)));
}

/**
 * Reads one or more public keys. Talos does not check these.
 *
 * @throws {MachineConfigError} `bad-value`: a bad one keeps kube-apiserver from starting.
 */
export function publicKeysIn(access: Access, field: ScalarField, pem: string): PublicKey[] {
  const known = access.known.publicKeys.get(pem);
  return known === undefined ? translated(access, field, () => parsePublicKeys(pem, 'its text')) : [known];
}

/** Runs a parser from `pkg/pki`, and adds the field's location to its error. */
export function translated<T>(access: Access, field: ScalarField, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof PkiError) throw badValue(access, field, cause.message);
    throw cause;
  }
}
