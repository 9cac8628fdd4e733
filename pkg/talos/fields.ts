import { createHash } from 'node:crypto';
import type {
  PEMEncodedCertificate,
  PEMEncodedCertificateAndKey,
  PEMEncodedKey,
} from '../../proto/generated/talos/common.ts';
import {
  type Certificate,
  certificatesInUse,
  createKeyCache,
  type Fingerprint,
  keyFingerprint,
  keyInUse,
  parsePublicKeys,
} from '../pki/index.ts';

/**
 * A certificate or bundle whose private key is on the node. The key is dropped when the resource is read, and only the
 * fingerprint of its public key is kept to identify it.
 */
export interface CertificatesOfKey {
  /** In the order of the resource's field. Talos signs with the first. */
  readonly certificates: readonly Certificate[];
  /** SHA-256 of the public key (SPKI), comparable with `publicKeyFingerprint`. `undefined` if the node has no key. */
  readonly keyFingerprint: Fingerprint | undefined;
}

/** Reads a certificate and key pair. Returns `undefined` if the field is unset or empty, as on workers. */
export function readPair(pair: PEMEncodedCertificateAndKey | undefined, where: string): CertificatesOfKey | undefined {
  if (pair === undefined || (pair.crt.length === 0 && pair.key.length === 0)) return undefined;
  const certificates = readBundle(pair.crt, where);
  const key = pair.key.length === 0 ? undefined : publicKeyFingerprint(pair.key, where, certificates[0]);
  return { certificates, keyFingerprint: key };
}

/** Reads a field of zero or more PEM certificates. */
export function readBundle(pem: Uint8Array | string, where: string): readonly Certificate[] {
  const text = typeof pem === 'string' ? pem : Buffer.from(pem).toString('utf8');
  return text.trim() === '' ? [] : certificatesInUse(text, where);
}

/** Reads a list of accepted CAs, in its order. */
export function readAccepted(accepted: readonly PEMEncodedCertificate[], where: string): readonly Certificate[] {
  return accepted.flatMap((entry, index) => readBundle(entry.crt, `${where}[${index}]`));
}

/** Fingerprint of the public half of a private or public key field; `undefined` when it is unset. */
export function readKeyFingerprint(key: PEMEncodedKey | undefined, where: string): Fingerprint | undefined {
  return key === undefined || key.key.length === 0 ? undefined : publicKeyFingerprint(key.key, where);
}

/**
 * SHA-256 of the SubjectPublicKeyInfo of one key in PEM, private or public, under
 * any label that Talos writes.
 *
 * @throws PkiError that names the field, never its content
 */
export function publicKeyFingerprint(pem: Uint8Array, where: string, certificate?: Certificate): Fingerprint {
  const text = Buffer.from(pem).toString('utf8');
  return fingerprints(`${text} ${certificate?.publicKeyFingerprint}`, () =>
    decodedFingerprint(text, where, certificate),
  );
}

const fingerprints = createKeyCache<Fingerprint>();

function decodedFingerprint(text: string, where: string, certificate: Certificate | undefined): Fingerprint {
  if (text.includes('PRIVATE KEY')) return keyFingerprint(keyInUse(text, where, certificate));
  const [key] = parsePublicKeys(text, where);
  if (key === undefined) throw new Error(`${where} holds no key`);
  return key.fingerprint;
}

/** Lower-case hex SHA-256. */
export function sha256(bytes: Uint8Array): Fingerprint {
  return createHash('sha256').update(bytes).digest('hex') as Fingerprint;
}

/** Formats an IP address from the binary form of Go's netip: 4 bytes, or 16 bytes and an optional zone. */
export function readAddress(ip: Uint8Array): string {
  if (ip.length === 4) return ip.join('.');
  if (ip.length < 16) return '';
  const groups = Array.from({ length: 8 }, (_, index) => ((ip[2 * index] ?? 0) << 8) | (ip[2 * index + 1] ?? 0));
  const zone = Buffer.from(ip.subarray(16)).toString('utf8');
  return compressIpv6(groups) + (zone === '' ? '' : `%${zone}`);
}

function compressIpv6(groups: readonly number[]): string {
  const text = groups.map((group) => group.toString(16)).join(':');
  const zeroRuns = [...text.matchAll(/(?<![0-9a-f])0(?::0(?![0-9a-f]))+/g)].map((match) => match[0]);
  const longest = zeroRuns.sort((a, b) => b.length - a.length)[0];
  if (longest === undefined) return text;
  const at = text.search(new RegExp(`(?<![0-9a-f])${longest}(?![0-9a-f])`));
  const before = text.slice(0, at).replace(/:$/, '');
  const after = text.slice(at + longest.length).replace(/^:/, '');
  return `${before}::${after}`;
}
