import { z } from 'zod';
import { EncryptedResource, KeyRotationSpec, LOCAL_PROVIDERS } from '../key-rotation.ts';
import { CA_TARGETS } from '../targets.ts';
import { ShortName } from './common.ts';
import { OperationResourceSpec } from './operation.ts';

/** Whole days, hours, minutes and seconds: `7d`, `168h0m0s`. */
const Duration = z
  .string()
  .min(2)
  .max(32)
  .regex(/^([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,9}s)?$/);

const ObjectName = z
  .string()
  .max(253)
  .regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/);

/** A label that goes into the derivation of a pair's key: `replicationGroupID` or `dimension`. */
export const DerivationLabel = z
  .string()
  .max(128)
  .regex(/^[!-~]+$/);

const secretName = ObjectName.describe("Name of a Secret in the policy's namespace.");
const secretKey = z.string().min(1).max(253).describe('Key in the Secret.');
const KeyReference = z.object({ name: secretName, key: secretKey.default('key') });

const LabelSelector = z.object({
  matchLabels: z.record(z.string(), z.string()).optional().describe('Labels that must all match.'),
  matchExpressions: z
    .array(
      z.object({
        key: z.string().describe('The label.'),
        operator: z.enum(['In', 'NotIn', 'Exists', 'DoesNotExist']).describe('How to compare it.'),
        values: z.array(z.string()).default([]).describe('Values for `In` and `NotIn`.'),
      }),
    )
    .optional()
    .describe('Requirements that must all hold.'),
});

const Deterministic = z.object({
  rootSecretRef: z
    .object({ name: secretName, key: secretKey.default('root-key') })
    .describe('At least 32 random bytes, the same on both sides.'),
  replicationGroupID: DerivationLabel.describe('An opaque identifier, the same on both sides.'),
  dimension: DerivationLabel.default('etcd-encryption').describe('Separates uses of one root and group.'),
  activationPolicy: z.enum(['manual', 'timed-approval']).default('manual').describe('How a revision is approved.'),
  approvalDelay: Duration.default('30m').describe('Time from the start of a revision to its timed approval.'),
  requireStandbyReport: z.boolean().optional().describe('Forbids a timed approval while no Standby has reported.'),
  standbyMarker: z
    .object({
      kind: z.enum(['ConfigMap', 'Deployment', 'StatefulSet']).describe('A workload with 0 replicas does not count.'),
      namespace: ShortName.describe('Its namespace in the Talos cluster.'),
      name: ObjectName.describe('Its name.'),
    })
    .default({ kind: 'ConfigMap', namespace: 'kube-system', name: 'ichor-standby' })
    .describe('An object that exists only in the Standby, such as the replicator. A cluster without it is Active.'),
});
export type DeterministicSpec = z.infer<typeof Deterministic>;

const EtcdEncryption = z.object({
  interval: Duration.default('168h').describe('Time between rotations. Not used with `keySecretRef`.'),
  provider: KeyRotationSpec.shape.provider.describe('Defaults to the current provider, or to secretbox for a pair.'),
  kms: KeyRotationSpec.shape.kms.describe('The KMS v2 plugin, for the provider `kms`.'),
  resources: z
    .array(EncryptedResource)
    .max(64)
    .optional()
    .describe('Resources to encrypt. Removing one does not decrypt it.'),
  retainKeys: z
    .int()
    .min(2)
    .max(32)
    .default(8)
    .describe(
      'How many retired keys are stored for restores; it sets `keepRetiredKeys` of each operation. Older ones are pruned only after `bundle-export` has saved them. Only a pair keeps old keys on its nodes: this many, counting the current one.',
    ),
  keySecretRef: KeyReference.optional().describe('Your own key, raw or base64. Changing it starts a rotation.'),
  backupKey: z
    .object({
      secretRef: KeyReference.describe('The key, raw or base64.'),
      provider: z.enum(LOCAL_PROVIDERS).describe('The provider that it was used with.'),
      name: KeyRotationSpec.shape.keyName.unwrap().describe('The name that it had in the EncryptionConfiguration.'),
    })
    .optional()
    .describe('An older key to load for reading. Requires `keySecretRef`.'),
  deterministic: Deterministic.optional().describe('Derives the same keys on both sides of an Active/Standby pair.'),
});
export type EncryptionPolicy = z.infer<typeof EtcdEncryption>;

const Interval = z.object({ interval: Duration.default('90d').describe('Time between rotations.') });

export const RotationPolicySpec = z.object({
  clusters: z
    .object({
      names: z.array(ShortName).max(500).optional().describe('TalosClusters by name.'),
      selector: LabelSelector.optional().describe('TalosClusters by label. `{}` selects all.'),
    })
    .describe("The clusters in the policy's namespace that match either field, at most 500."),
  etcdEncryption: EtcdEncryption.optional().describe('Rotates the etcd encryption key. `{}` uses the defaults.'),
  serviceAccount: Interval.optional().describe('Rotates the service-account key.'),
  talosToken: Interval.optional().describe('Rotates `machine.token`. Before Talos 1.14, that reboots every node.'),
  bootstrapToken: Interval.optional().describe('Rotates `cluster.token`, with which kubelets join.'),
  clusterIdentity: Interval.optional().describe('Rotates `cluster.id` and `cluster.secret`. Not with KubeSpan.'),
  certificateAuthorities: z
    .object({
      targets: z
        .array(z.enum(CA_TARGETS))
        .min(1)
        .max(CA_TARGETS.length)
        .default(['talos', 'kubernetes'])
        .describe('The CAs to watch. They rotate together when one is due.'),
      maxAge: Duration.optional().describe('A CA is due at this age.'),
      renewBefore: Duration.default('90d').describe('A CA is due this long before it expires.'),
    })
    .optional()
    .describe('Rotates CAs. The credentials hand-off still waits for a person.'),
  restartWorkloads: OperationResourceSpec.shape.restartWorkloads.describe(
    'Passed to CA and service-account rotations, whose default is Needed.',
  ),
  reboots: OperationResourceSpec.shape.reboots.describe('Passed to CA rotations.'),
  drainTimeoutSeconds: OperationResourceSpec.shape.drainTimeoutSeconds.describe(
    'Passed to rotations of CAs and join secrets.',
  ),
  windows: z
    .array(
      z.object({
        schedule: z.string().max(128).describe('When the window opens, as a five-field cron expression.'),
        duration: Duration.describe('How long it stays open.'),
      }),
    )
    .max(16)
    .optional()
    .describe('When rotations may start. A rotation continues after its window closes. Default: any time.'),
  timeZone: z.string().max(64).default('UTC').describe('IANA time zone of the windows.'),
  suspend: z.boolean().default(false).describe('Starts and approves nothing. Running operations continue.'),
  historyLimit: z.int().min(1).max(100).default(3).describe('Completed operations to keep per cluster and kind.'),
  rollout: z
    .object({
      canary: ShortName.optional().describe('The cluster that rotates first.'),
      soak: Duration.default('1h').describe(
        'How long the canary must be Ready, with no failing workload, before the others start.',
      ),
      maxParallel: z.int().min(1).max(500).default(1).describe('Most clusters that rotate at once.'),
      progressDeadline: Duration.default('1h').describe(
        'An operation without progress for this long counts as blocked.',
      ),
    })
    .default({ soak: '1h', maxParallel: 1, progressDeadline: '1h' })
    .describe('Order and pace across clusters. Nothing starts while one of them is blocked.'),
  export: z
    .object({
      recipients: z
        .array(
          z
            .string()
            .max(2_048)
            .regex(/^age1[a-z0-9]+$/),
        )
        .min(1)
        .max(16)
        .describe('age public keys.'),
    })
    .optional()
    .describe(
      "Writes the encrypted bundle to the Secret `CLUSTER-export` after each rotation, and in the controller's own cluster to a ControllerRevision.",
    ),
});
export type RotationPolicySpec = z.infer<typeof RotationPolicySpec>;
