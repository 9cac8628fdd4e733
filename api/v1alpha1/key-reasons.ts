import { CLAUSES } from './clauses.ts';
import { STORAGE_REASONS } from './key-storage.ts';

/** The status reasons that only key rotations report, each with what the operator can do about it. */
export const KEY_REASONS = {
  KeyOverlapUnsupported:
    'Talos before 1.14 cannot use an old and a new key at the same time. Upgrade every control plane to Talos 1.14 or later with talosctl -n ADDRESS upgrade.',
  KubernetesUnsupported:
    'Every API server must run the same Kubernetes version, 1.34 or later. Run or finish talosctl -n ADDRESS upgrade-k8s, then start again.',
  KeyConflict:
    'The encryption configs cannot be combined safely, or the requested key cannot be used. Fix what the message names. Never rename a key: its name is part of every object that it encrypted.',
  KmsPluginMissing:
    'Run the KMS plugin as a static pod on the host network of every control plane, with an abstract socket such as unix:///@kms. A socket file needs a mount in cluster.apiServer.extraVolumes, which a KubeAPIServerConfig document cannot have. No node was changed.',
  MembershipChanged:
    'The control planes must keep one Talos and Kubernetes version during a key rotation. Finish the upgrade on every control plane, or upgrade the one that has joined.',
  KeysStored: 'The new keys are stored. No node uses them yet.',
  ReadOnlyDeploy: 'The new keys are being added to the API servers, one at a time, for reading only.',
  WaitingApproval:
    'Every API server accepts the new keys, and none uses them yet. Approve with ichor cluster rotate --approve, or set spec.keyRotation.awaitApproval to false. If a policy created the operation, approve it there.',
  AwaitingExport:
    "Later etcd snapshots need the new encryption key, which exists only in this cluster. Run ichor cluster bundle-export, or set a policy's spec.export.recipients.",
  WritePromote: 'The API servers are switching to the new keys, one at a time.',
  Migrating: 'Stored objects are being rewritten with the new key.',
  MigrationFailed:
    'Some objects could not be rewritten, so the old key stays. Fix or delete the objects that the message names, or exempt Ichor from the webhook that rejects or changes them. Any update that you make to an object also stores it under the new key. Ichor retries automatically.',
  ...STORAGE_REASONS,
  VerifyingKeys: 'Ichor is checking etcd and every API server. If this does not finish, fix what the message names.',
  RemovingKeys: 'Keys that nothing needs any more are being removed from the API servers, one at a time.',
  AwaitingTokens:
    'Tokens signed by the old service-account key may still be in use. Wait, or restart the workloads that the message names.',
  OldTokensInUse: `Some tokens of the old service-account key will not be renewed automatically. Recreate the token Secrets or restart the clients that the message names, or ${CLAUSES.oldTokens.cli} invalidate.`,
} as const satisfies Record<string, string>;
