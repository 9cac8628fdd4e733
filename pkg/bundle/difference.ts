import { hash } from 'node:crypto';
import { type CaTarget, JOIN_TARGETS, type JoinTarget, joinFingerprints } from '../pki/index.ts';
import {
  asWritten,
  type BundleReplacements,
  CA_TARGETS,
  caOf,
  joinSecretsOf,
  type KeyTarget,
  type SecretsBundle,
  withReplacements,
} from './bundle.ts';

/** One of the nine secrets of a bundle. */
export type BundleTarget = CaTarget | KeyTarget | JoinTarget;

const TARGETS: readonly BundleTarget[] = [...CA_TARGETS, 'etcd-encryption', 'service-account', ...JOIN_TARGETS];

/** The secrets in which two bundles differ. Layout and encoding do not count. */
export function differingTargets(a: SecretsBundle, b: SecretsBundle): BundleTarget[] {
  const [first, second] = [secretFingerprints(a), secretFingerprints(b)];
  return TARGETS.filter((target) => first[target] !== second[target]);
}

/** SHA-256 over all nine secrets. Equal for two bundles that do not differ, and safe to publish. */
export function secretsFingerprint(bundle: SecretsBundle): string {
  const fingerprints = secretFingerprints(bundle);
  return hash('sha256', TARGETS.map((target) => `${target} ${fingerprints[target]}\n`).join(''));
}

/** Whether a {@link secretsFingerprint} that any release has stored is this bundle's. */
export function hasFingerprint(bundle: SecretsBundle, stored: string | undefined): boolean {
  return [bundle, asWritten(bundle)].some((each) => secretsFingerprint(each) === stored);
}

/** The fingerprint of each secret, as the status of an operation shows it. */
export function secretFingerprints(bundle: SecretsBundle): Readonly<Partial<Record<BundleTarget, string>>> {
  const keys = [bundle.secretboxEncryptionSecret, bundle.aescbcEncryptionSecret].map((key) =>
    key ? hash('sha256', Buffer.from(key.expose(), 'base64')) : '',
  );
  return {
    ...Object.fromEntries(CA_TARGETS.map((target) => [target, caOf(bundle, target).certificate.fingerprint])),
    'etcd-encryption': keys.join(' ').trimEnd(),
    'service-account': bundle.serviceAccount.fingerprint,
    ...joinFingerprints(joinSecretsOf(bundle)),
  };
}

/** The targets whose secret in `bundle` would change if `replacements` were applied. */
export function otherThan(bundle: SecretsBundle, replacements: BundleReplacements): BundleTarget[] {
  return differingTargets(bundle, withReplacements(bundle, replacements));
}
