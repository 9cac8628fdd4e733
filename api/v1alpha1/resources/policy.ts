import { z } from 'zod';
import { Conditions, conditionColumn, type Resource, type ResourceDefinition, Time } from './common.ts';
import { RotationPolicySpec } from './policy-spec.ts';

export { POLICY_LABEL, REQUEST_ANNOTATION } from '../confirmations.ts';

/** Set on a RotationPolicy to approve a pair's next encryption key. Its value is that key's check value. */
export const APPROVE_ANNOTATION = 'ichor.maesh.dev/approve';

/** The annotations that a policy puts on its operations, from which it can rebuild its status if that is lost. */
export const RUN_ANNOTATIONS = {
  number: 'ichor.maesh.dev/run',
  revision: 'ichor.maesh.dev/revision',
  settings: 'ichor.maesh.dev/settings',
  checkValue: 'ichor.maesh.dev/key-check-value',
} as const;

/** The kinds of rotation, named after their fields in the spec. */
export const RUN_KINDS = [
  'certificateAuthorities',
  'etcdEncryption',
  'serviceAccount',
  'talosToken',
  'bootstrapToken',
  'clusterIdentity',
] as const;
export type RunKind = (typeof RUN_KINDS)[number];

/** Maps each RotationPolicy field that rotates a join secret to that secret's target name. */
export const JOIN_KINDS = {
  talosToken: 'talos-token',
  bootstrapToken: 'bootstrap-token',
  clusterIdentity: 'cluster-identity',
} as const;

export const PAIR_ROLES = ['Active', 'Standby'] as const;
export type PairRole = (typeof PAIR_ROLES)[number];

export const PAIR_PHASES = ['Preparing', 'Prepared', 'WaitingApproval', 'Activating', 'Active', 'Failed'] as const;

const kind = z.enum(RUN_KINDS).describe('What is rotated.');
const operation = z.string().describe('Name of the TalosOperation.');
const startedAt = Time.describe('When it started.');

const PolicyRun = z.object({
  kind,
  operation,
  startedAt,
  revision: z.int().optional().describe('The revision of the encryption key that it rolls out.'),
  settings: z.string().optional().describe('Digest of the encryption settings that it rolls out.'),
  checkValue: z.string().optional().describe('The key check value, if its key is derived.'),
  state: z.enum(['Claimed', 'Created', 'Committed']).describe('`Committed` is past the point of no return.'),
  approveAt: Time.optional().describe('When timed approval is due.'),
});
export type PolicyRun = z.infer<typeof PolicyRun>;

const PairStatus = z.object({
  role: z.enum([...PAIR_ROLES, 'Unknown']).describe('The detected role.'),
  revision: z.int().describe('The pending revision, or else the active one.'),
  phase: z.enum(PAIR_PHASES).optional().describe('How far that revision is on this side.'),
  checkValue: z.string().optional().describe('The key check value that this side derived for it.'),
  standby: z
    .enum(['Prepared', 'NotPrepared', 'Mismatch', 'Unknown'])
    .optional()
    .describe('On the Active, until approval: what the Standby reports.'),
  standbyRevision: z
    .int()
    .optional()
    .describe('On the Active, between revisions: the last one that the Standby reports as completed.'),
  replacesLeakedKey: z.boolean().optional().describe('The current key has leaked, and the next revision removes it.'),
});
export type PairStatus = z.infer<typeof PairStatus>;

const PolicyClusterStatus = z.object({
  name: z.string().describe('Name of the TalosCluster.'),
  state: z.enum(['UpToDate', 'Waiting', 'Rotating', 'Blocked']).describe('Summary for this cluster.'),
  reason: z.string().describe('Why, as a code.'),
  message: z.string().describe('Why, in words.'),
  adoptedAt: Time.describe(
    'When the policy first selected it. The first interval counts from here, unless the history has a rotation.',
  ),
  revision: z.int().describe('Revision of the encryption key. The adopted key is 0.'),
  settings: z.string().optional().describe('Digest of the encryption settings in effect.'),
  checkValue: z.string().optional().describe('The key check value, if the current key is derived.'),
  replacedBy: z.string().optional().describe('The manual operation that replaced the supplied or derived key.'),
  runs: z.int().describe('How many operations the policy has started.'),
  current: PolicyRun.optional().describe('The run in progress.'),
  lastRuns: z
    .array(z.object({ kind, operation, startedAt, completedAt: Time.describe('When it completed.') }))
    .describe('The last completed rotation of each kind, including manual ones.'),
  nextRun: Time.optional().describe('When the next rotation is due and a window is open.'),
  abortedAt: Time.optional().describe('When the last run was deleted before it completed.'),
  abortedRevision: z.int().optional().describe('The revision of that run.'),
  nodes: z
    .array(
      z.object({
        name: z.string().describe('Name of the control plane.'),
        state: z.enum(['Pending', 'Deploying', 'Success', 'Failed']).describe('Deploy state of the current step.'),
        revision: z.int().describe('The newest revision that its API server has loaded.'),
      }),
    )
    .optional()
    .describe('Deployment of the encryption key.'),
  migration: z
    .object({
      state: z.enum(['Pending', 'Running', 'Success', 'Failed']).describe('State of the rewrite.'),
      revision: z.int().describe('The revision that objects move to.'),
      resources: z.array(z.string()).describe('The encrypted resources.'),
      completedAt: Time.optional().describe('When it completed.'),
    })
    .optional()
    .describe('The rewrite of stored objects.'),
  pair: PairStatus.optional().describe('With deterministic keys: this side of the pair.'),
});
export type PolicyClusterStatus = z.infer<typeof PolicyClusterStatus>;

export const RotationPolicyStatus = z.object({
  observedGeneration: z.int().describe('The generation that this status describes.'),
  lastRun: Time.optional().describe(
    'The latest completed rotation, on any cluster, of a kind that this policy schedules.',
  ),
  nextRun: Time.optional().describe(
    'The earliest `nextRun` of any cluster. Absent while the policy is suspended or invalid.',
  ),
  clusters: z.array(PolicyClusterStatus).describe('The selected clusters, by name.'),
  conditions: Conditions.describe('`Ready`, `UpToDate` and `BundleBackupStale`.'),
});
export type RotationPolicyStatus = z.infer<typeof RotationPolicyStatus>;

export type RotationPolicy = Resource<RotationPolicySpec, RotationPolicyStatus>;

export const ROTATION_POLICY: ResourceDefinition = {
  kind: 'RotationPolicy',
  plural: 'rotationpolicies',
  shortNames: ['rpol'],
  description: 'Creates TalosOperations on a schedule, for one cluster or a fleet.',
  spec: RotationPolicySpec,
  status: RotationPolicyStatus,
  maxNameLength: 63,
  rules: [
    {
      rule: RUN_KINDS.map((field) => `has(self.${field})`).join(' || '),
      message:
        'set etcdEncryption, serviceAccount, certificateAuthorities, talosToken, bootstrapToken or clusterIdentity',
    },
    {
      rule: 'has(self.clusters.names) || has(self.clusters.selector)',
      message: 'set names or selector',
      fieldPath: '.clusters',
    },
  ],
  descriptions: {
    spec: 'What to rotate, where and when.',
    status: 'What the policy has done and will do next.',
    'spec.etcdEncryption.kms.name': 'Name of the provider. It is part of every ciphertext.',
    'spec.etcdEncryption.kms.endpoint': "The plugin's socket on each control plane.",
    'spec.etcdEncryption.kms.timeoutSeconds': 'Deadline of a call to the plugin.',
  },
  columns: [
    conditionColumn('Ready', 'Ready'),
    conditionColumn('Reason', 'UpToDate', 'reason'),
    { name: 'Suspend', type: 'boolean', jsonPath: '.spec.suspend' },
    { name: 'Last-Run', type: 'date', jsonPath: '.status.lastRun' },
    { name: 'Next-Run', type: 'string', jsonPath: '.status.nextRun' },
  ],
};
