import type { KeyTarget } from '../../../api/v1alpha1/index.ts';

/** Whether these targets change how stored objects are encrypted. */
export function changesEncryption(targets: readonly KeyTarget[]): boolean {
  return targets.includes('etcd-encryption');
}

/** Whether these targets change the key that signs tokens. */
export function changesSigner(targets: readonly KeyTarget[]): boolean {
  return targets.includes('service-account');
}
