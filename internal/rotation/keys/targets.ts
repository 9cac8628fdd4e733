import type { KeyRotationSpec, KeyTarget, Target } from '../../../api/v1alpha1/index.ts';

export const ENCRYPTION: KeyTarget = 'etcd-encryption';
export const SIGNER: KeyTarget = 'service-account';

/** Whether these targets change how stored objects are encrypted. */
export function changesEncryption(targets: readonly Target[]): boolean {
  return targets.includes(ENCRYPTION);
}

/** Whether these targets change the key that signs tokens. */
export function changesSigner(targets: readonly Target[]): boolean {
  return targets.includes(SIGNER);
}

/** The fields of a spec that concern only one of the keys. */
export const TARGET_FIELDS: Readonly<Record<KeyTarget, readonly (keyof KeyRotationSpec)[]>> = {
  'etcd-encryption': ['provider', 'kms', 'resources', 'keyName', 'keyFrom', 'retainKeys', 'rewrite', 'purgeHistory'],
  'service-account': ['tokenOverlapSeconds', 'oldTokens'],
};

/** The edit with which a user takes each new key back from a config. */
export const MANUAL_ROLLBACK = {
  'etcd-encryption': 'remove the added key from KubeEtcdEncryptionConfig, but never the first one, which encrypts',
  'service-account': 'remove the added public key from KubeServiceAccountConfig',
} as const;
