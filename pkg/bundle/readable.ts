import { certificateFault, keyAlgorithm, keyFault, keyTypeOf, type PrivateKeyPem } from '../pki/index.ts';
import { CA_TARGETS, caOf, type SecretsBundle } from './bundle.ts';
import type { BundleTarget } from './difference.ts';
import { type FieldPath, TALOSCTL_LAYOUT } from './layout.ts';

/**
 * The fields of one new secret that Go may not read, and why. Talos validates a config with some of them, and fails
 * only when it uses them. Only the start of a rotation asks, so that one in progress can still be resumed and aborted.
 */
export function unreadableInGo(next: SecretsBundle, target: BundleTarget): { field: string; problem: string }[] {
  return faultsOf(next, target).flatMap(([path, fault]) =>
    fault === undefined
      ? []
      : {
          field: path.join('.'),
          problem: `${fault}. Talos, etcd and Kubernetes need a form that Go's crypto/x509 is known to read`,
        },
  );
}

function faultsOf(next: SecretsBundle, target: BundleTarget): [FieldPath, string | undefined][] {
  // A key of an unsupported type is refused for that.
  const ofKey = (key: PrivateKeyPem): string | undefined => keyTypeOf(keyAlgorithm(key)) && keyFault(key);
  if (target === 'service-account') return [[TALOSCTL_LAYOUT.serviceAccountKey, ofKey(next.serviceAccount.privateKey)]];
  const ca = CA_TARGETS.find((each) => each === target);
  if (ca === undefined) return [];
  const { certificate, key } = caOf(next, ca);
  return [
    [TALOSCTL_LAYOUT.cas[ca].certificate, certificateFault(certificate)],
    [TALOSCTL_LAYOUT.cas[ca].key, ofKey(key)],
  ];
}
