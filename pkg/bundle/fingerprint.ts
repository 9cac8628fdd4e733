import { createHash, hkdfSync } from 'node:crypto';
import { type CaTarget, type Fingerprint, Secret } from '../pki/index.ts';
import { CA_TARGETS, caOf, type SecretsBundle } from './bundle.ts';

/**
 * Identifies the Talos and Kubernetes CAs of a bundle, on which an operator's credentials depend. Two bundles have the
 * same fingerprint exactly when both certificates are the same. It is the SHA-256, in lower-case hex, of one `target
 * fingerprint` line per CA.
 */
export function bundleFingerprint(bundle: SecretsBundle): Fingerprint {
  return fingerprintOf(bundle, ['talos', 'kubernetes']);
}

/** As {@link bundleFingerprint}, with the etcd and aggregator CAs as well: tells whether an exported bundle is current. */
export function exportFingerprint(bundle: SecretsBundle): Fingerprint {
  return fingerprintOf(bundle, CA_TARGETS);
}

function fingerprintOf(bundle: SecretsBundle, targets: readonly CaTarget[]): Fingerprint {
  const lines = targets.map((target) => `${target} ${caOf(bundle, target).certificate.fingerprint}\n`);
  return createHash('sha256').update(lines.join('')).digest('hex') as Fingerprint;
}

/**
 * The key that encrypts backups of this cluster: 32 bytes, lower-case hex. HKDF-SHA256 over the decoded cluster secret,
 * salt the cluster ID as text, info `ichor backup key v1`. It changes with the cluster identity.
 */
export function backupKey(bundle: Pick<SecretsBundle, 'clusterId' | 'clusterSecret'>): Secret<'backup-key'> {
  const secret = Buffer.from(bundle.clusterSecret.expose(), 'base64');
  const key = hkdfSync('sha256', secret, bundle.clusterId, 'ichor backup key v1', 32);
  return Secret.of('backup-key', Buffer.from(key).toString('hex'));
}

/**
 * The {@link backupKey} to encrypt something new with. There is none if `cluster.secret` could be guessed: Talos runs
 * with any text there, and the key has no other secret input. What such a key already encrypts still opens.
 */
export function sealingKey(
  bundle: Pick<SecretsBundle, 'clusterId' | 'clusterSecret'>,
): Secret<'backup-key'> | undefined {
  return looksGenerated(bundle.clusterSecret.expose()) ? backupKey(bundle) : undefined;
}

/** 32 bytes in base64, which neither repeat nor spell a text. Random bytes fail this less than once in 10^13 times. */
function looksGenerated(base64: string): boolean {
  if (!/^[\w+/-]{43}=?$/.test(base64.replaceAll(/\s/g, ''))) return false;
  const bytes = Buffer.from(base64, 'base64');
  return new Set(bytes).size >= 16 && !/^[ -~]*\s?$/.test(bytes.toString('latin1'));
}

/** Why Ichor takes no etcd snapshot of a cluster without a {@link sealingKey}. */
export const GUESSABLE_IDENTITY =
  'the key of a backup derives from cluster.secret, which could be guessed: it is not 32 random bytes in base64';

/** As {@link sealingKey}, for a caller that has checked it. */
export function requireSealingKey(bundle: SecretsBundle): Secret<'backup-key'> {
  const key = sealingKey(bundle);
  if (key === undefined) throw new Error(GUESSABLE_IDENTITY);
  return key;
}
