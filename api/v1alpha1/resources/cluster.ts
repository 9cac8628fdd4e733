import { z } from 'zod';
import { FINDING_KINDS } from '../assessment.ts';
import { KeyRotationStatus } from '../key-rotation.ts';
import { FINDING_REASONS } from '../outage.ts';
import { TARGETS } from '../rotation.ts';
import { CA_TARGETS } from '../targets.ts';
import { Address, Conditions, conditionColumn, type Resource, type ResourceDefinition, Time } from './common.ts';

/** Set on a TalosCluster by `bundle-export`: the fingerprint of the bundle that was exported. */
export const BUNDLE_EXPORTED_ANNOTATION = 'ichor.maesh.dev/bundle-exported';

/** Set on a TalosCluster by `bundle-export`: digests of the exported files, which only a reader of the keys can compute. */
export const EXPORT_RECEIPTS_ANNOTATION = 'ichor.maesh.dev/export-receipts';

/** Prevents the deletion of a Secret while it holds keys that have not been exported. */
export const UNEXPORTED_KEYS_FINALIZER = 'ichor.maesh.dev/unexported-keys';

/** Keeps a TalosCluster until its running operation has ended. */
export const CLUSTER_FINALIZER = 'ichor.maesh.dev/operation-running';

const SecretName = z
  .string()
  .max(253)
  .regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/)
  .describe('Name of the Secret.');

export const TalosClusterSpec = z.object({
  endpoints: z
    .array(Address)
    .min(1)
    .max(64)
    .describe('Talos API addresses of the control planes, as `host` or `host:port`. Ichor discovers the other nodes.'),
  kubernetesEndpoint: z
    .string()
    .max(300)
    .regex(/^https:\/\/[-A-Za-z0-9.:[\]]+\/?$/)
    .optional()
    .describe("Kubernetes API URL to use instead of the cluster endpoint. It is verified with the cluster's CA."),
  proxyUrl: z
    .string()
    .max(300)
    .regex(/^(https?|socks5h?):\/\/([A-Za-z0-9][-A-Za-z0-9._]*|\[[0-9A-Fa-f:.]+\])(:[1-9][0-9]{0,4})?\/?$/)
    .optional()
    .describe(
      'HTTP, HTTPS or SOCKS5 proxy for every connection to this cluster, such as `socks5://bastion:1080`. It cannot hold a user name or password.',
    ),
  bundleSecretRef: z
    .object({ name: SecretName })
    .describe('A Secret in the same namespace with the key `secrets.yaml`. Ichor updates it and never deletes it.'),
  initialBundleSecretRef: z
    .object({
      name: SecretName,
      key: z
        .string()
        .max(253)
        .regex(/^[-._a-zA-Z0-9]+$/)
        .optional()
        .describe('The key that holds the bundle. Defaults to `secrets.yaml`.'),
    })
    .optional()
    .describe(
      'A Secret in the same namespace that a GitOps tool may sync. If the cluster has no keys yet, Ichor creates the bundle Secret from it. Ichor never writes to it.',
    ),
  historyLimit: z
    .int()
    .min(1)
    .max(1_000)
    .optional()
    .describe(
      'How many archive Secrets, and how many evidence Secrets, to keep. Older archives are merged into one Secret, so no key is lost. Older evidence is deleted once its operation is. By default all are kept.',
    ),
});
export type TalosClusterSpec = z.infer<typeof TalosClusterSpec>;

/** One change of the encryption key. */
export const KeyChange = KeyRotationStatus.shape.history.element;
export type KeyChange = z.infer<typeof KeyChange>;

/** How many findings of one kind a status lists. */
export const MOST_FINDINGS_OF_A_KIND = 100;

export const TalosClusterStatus = z.object({
  observedGeneration: z.int().describe('The generation that this status describes.'),
  observedAt: Time.describe('When the controller last read the bundle and the nodes.'),
  staleAt: Time.optional().describe('After this time the status is no longer recent, and no condition counts as good.'),
  /** A digest of the resources that this status was computed from, so that other replicas do not repeat the work. */
  observedInputs: z.string().optional(),
  certificates: z
    .array(
      z.object({
        name: z.enum(CA_TARGETS).describe('Which CA this is.'),
        fingerprint: z.string().describe('SHA-256 of the certificate.'),
        notBefore: Time.describe('Start of validity.'),
        notAfter: Time.describe('Expiry.'),
      }),
    )
    .describe('The CAs in the bundle.'),
  rotated: z
    .array(
      z.object({
        name: z.enum(TARGETS).describe('Which secret this is.'),
        fingerprint: z.string().describe('SHA-256 of its current value.'),
        at: Time.describe('When the rotation to that value completed.'),
      }),
    )
    .optional()
    .describe('The secrets whose current value came from a rotation, according to the history.'),
  nextExpiry: Time.optional().describe('The earliest expiry among the CAs.'),
  machines: z.int().optional().describe('Number of nodes.'),
  activeOperation: z.string().optional().describe('The TalosOperation that is running.'),
  bundleFingerprint: z.string().optional().describe('Identifies the CAs and keys in the bundle.'),
  backupFingerprint: z.string().optional().describe('The same for the bundle last exported, or first registered.'),
  secretEncryption: z
    .object({
      activeKey: KeyRotationStatus.shape.activeKey.describe(
        'The key that the control planes encrypt Secrets with. During a rotation, the key from before it.',
      ),
      targetKey: KeyRotationStatus.shape.targetKey.describe('The key that a rotation is rolling out.'),
      history: z.array(KeyChange).describe('The last five key changes, newest first. They outlive their operations.'),
    })
    .optional()
    .describe('How Secrets are encrypted in etcd. A key is identified by its provider, name and SHA-256.'),
  interruptedRotations: z
    .array(z.string())
    .optional()
    .describe('Rotation records that no operation is working on. Only an operation that resumes one can start.'),
  findings: z
    .array(
      z.object({
        kind: z.enum(FINDING_KINDS).describe('The kind of problem.'),
        reason: z.enum(FINDING_REASONS).optional().describe('Tells some problems from others of their kind.'),
        message: z.string().describe('What is wrong.'),
        nodes: z.array(z.string()).optional().describe('The node that it is about. A leak names none.'),
        detail: z.string().optional().describe('The error that Ichor got.'),
        causedBy: z.enum(FINDING_KINDS).optional().describe('The kind of the finding that explains this one.'),
        targets: z.array(z.enum(TARGETS)).optional().describe('The secrets that it is about.'),
        operation: z.string().optional().describe('The TalosOperation that it is about.'),
      }),
    )
    .optional()
    .describe(
      `What \`ichor cluster status\` finds, most serious first, and at most ${MOST_FINDINGS_OF_A_KIND} of a kind. Empty for a healthy cluster.`,
    ),
  next: z
    .object({
      description: z.string().describe('What to do.'),
      commands: z.array(z.string()).describe('Complete ichor and kubectl commands, any one of which does it.'),
      choices: z
        .array(
          z.object({
            label: z.string().describe('The situation in which this choice is right.'),
            description: z.string().describe('What to do then.'),
            commands: z.array(z.string()).describe('Commands, any one of which does it.'),
          }),
        )
        .optional()
        .describe('Steps that exclude each other, when only a person can tell which is right. None is the default.'),
    })
    .optional()
    .describe('The next step, while there is a finding.'),
  conditions: Conditions.describe(
    '`Ready`, `Healthy`, `Drifted`, `CertificatesExpiring`, `BundleBackupStale`, `BundleSecretStale`, `WorkloadsFailing`, `EtcdDataEncryptionUpToDate` and `SecretsExposed`.',
  ),
});
export type TalosClusterStatus = z.infer<typeof TalosClusterStatus>;

export type TalosCluster = Resource<TalosClusterSpec, TalosClusterStatus>;

export const TALOS_CLUSTER: ResourceDefinition = {
  kind: 'TalosCluster',
  plural: 'talosclusters',
  shortNames: ['tcl'],
  description: 'A Talos cluster whose CAs and keys Ichor rotates.',
  spec: TalosClusterSpec,
  status: TalosClusterStatus,
  maxNameLength: 63,
  immutable: ['bundleSecretRef'],
  rules: [
    {
      rule: '!has(self.initialBundleSecretRef) || self.initialBundleSecretRef.name != self.bundleSecretRef.name',
      message: 'must differ from bundleSecretRef, which Ichor writes to',
      fieldPath: '.initialBundleSecretRef',
    },
  ],
  columns: [
    conditionColumn('Ready', 'Ready'),
    conditionColumn('Reason', 'Ready', 'reason'),
    { name: 'Machines', type: 'integer', jsonPath: '.status.machines' },
    { name: 'Expires', type: 'string', jsonPath: '.status.nextExpiry' },
    conditionColumn('Backup-Stale', 'BundleBackupStale'),
    { name: 'Operation', type: 'string', jsonPath: '.status.activeOperation' },
    { name: 'Finding', type: 'string', jsonPath: '.status.findings[0].kind' },
    { name: 'Next', type: 'string', jsonPath: '.status.next.description', priority: 1 },
  ],
};
