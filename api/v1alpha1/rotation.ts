import { z } from 'zod';
import { CLAUSES } from './clauses.ts';
import { Fingerprint, Timestamp } from './fields.ts';
import { KEY_TARGETS } from './key-rotation.ts';
import { RotationSource } from './source.ts';
import { CA_TARGETS, JOIN_TARGETS } from './targets.ts';

/** Every secret of a Talos cluster. */
export const TARGETS = [...CA_TARGETS, ...KEY_TARGETS, ...JOIN_TARGETS] as const;

/** One secret that an operation can replace. */
export type Target = (typeof TARGETS)[number];

/** A node that may receive the new secrets. If `address` is absent, the node may have any address. */
export const ApprovedNode = z.strictObject({ name: z.string().max(253), address: z.string().max(253).optional() });

/** The part of the spec for the type `Rotation`, which replaces any of the secrets together. */
export const RotationSpec = z.strictObject({
  /** The secrets to rotate. Absent or empty means all nine. */
  targets: z.array(z.enum(TARGETS)).max(TARGETS.length).optional(),
  compromised: z.boolean().optional(),
  nodes: z.array(ApprovedNode).max(5_000).optional(),
  meshInterruptions: z.int().min(0).max(1_000).optional(),
  to: RotationSource.optional(),
});

/** The fingerprint of the user's bundle to rotate to, and the secrets to take from it, as of the operation's start. */
export const SourceStatus = z.strictObject({ fingerprint: Fingerprint, targets: z.array(z.enum(TARGETS)) });

/** See the schema of the same name. */
export type RotationSpec = z.infer<typeof RotationSpec>;

/** The part of an operation's status that concerns the join secrets. */
export const JoinRotationStatus = z.strictObject({
  secrets: z.array(z.strictObject({ name: z.enum(JOIN_TARGETS), old: Fingerprint, new: Fingerprint })),
  /** When Ichor last asked to delete the Secret of the old bootstrap token. */
  bootstrapTokenRevokedAt: Timestamp.optional(),
  /** The old tokens that became valid again after they had been verified as refused. */
  returnedTokens: z.array(z.enum(JOIN_TARGETS)).optional(),
  /**
   * Before Talos 1.14, a new token needs a staged config and a reboot. This is the last node that was updated that way,
   * and its boot ID at each attempt.
   */
  staged: z.strictObject({ machine: z.string(), bootIDs: z.array(z.string()) }).optional(),
  /** With KubeSpan: how many times the new cluster identity was applied in try mode, and when that last happened. */
  meshTrials: z.int().positive().optional(),
  meshTrialStartedAt: Timestamp.optional(),
});

/** See the schema of the same name. */
export type JoinRotationStatus = z.infer<typeof JoinRotationStatus>;

/** One node's restart of apid, which ends the connections that were opened under the old Talos CA. */
export const ApidRestart = z.strictObject({
  machine: z.string(),
  state: z.enum(['Requested', 'Restarted', 'Failed']),
  /** When the apid process that must be restarted had started, by the node's clock. */
  startedAt: Timestamp.optional(),
  requestedAt: Timestamp,
  attempts: z.int().positive(),
  /** Why the restart failed. */
  message: z.string().optional(),
});

/** See the schema of the same name. */
export type ApidRestart = z.infer<typeof ApidRestart>;

/** The secrets that a spec asks for, each once, in the order of `TARGETS`. */
export function rotationTargetsOf(spec: RotationSpec | undefined): readonly Target[] {
  return spec?.targets?.length ? TARGETS.filter((target) => spec.targets?.includes(target)) : TARGETS;
}

/** CRD descriptions of the rotation fields. */
export const ROTATION_DESCRIPTIONS = {
  'spec.rotation': 'Settings for the type `rotation`, which replaces CAs, keys and join secrets together.',
  'spec.rotation.targets':
    'The secrets to replace. Absent or empty means all nine. With `to`, those that do not differ are skipped.',
  'spec.rotation.compromised':
    'The old secrets have leaked. Ichor aborts or finishes a running operation first, invalidates old tokens, treats the restart policy `System` as `Rolling`, purges the history of etcd, keeps no old bundle, and changes only the nodes that it started with.',
  'spec.rotation.nodes':
    'With `compromised`, the nodes that may receive the new secrets. Defaults to the nodes at the start. Add one that joins later. Ichor removes one that you exclude or retire.',
  'spec.rotation.nodes[].name': 'The name of its Node.',
  'spec.rotation.nodes[].address': 'If set, the node must also have this address.',
  'spec.rotation.meshInterruptions':
    'With KubeSpan, how many trials of the new cluster identity you accept. Each stops the traffic between nodes for up to 3.5 minutes. Raise it to retry a trial that was rolled back.',
  'spec.rotation.to':
    'A bundle that supplies the new secrets. Ichor copies it when the operation starts, and never writes to it. Setting it requires get on secrets in this namespace.',
  'spec.rotation.to.secretRef': 'The Secret in this namespace that holds the bundle, unencrypted.',
  'spec.rotation.to.secretRef.name': 'Name of the Secret.',
  'spec.rotation.to.secretRef.key': 'Defaults to `secrets.yaml`, `bundle`, or the only key of the Secret.',
  'spec.rotation.to.fingerprint':
    'The fingerprint that the plan showed. A Secret with other contents is refused. Without `secretRef`, it names the copy that `ichor cluster rotate --to` stored.',
  'spec.rotation.to.name': 'The file that the bundle was read from, for messages.',
  'spec.rotation.to.path': 'The full path of that file, for suggested commands. The controller never reads it.',
  'status.source': 'The fingerprint of the bundle in `spec.rotation.to`, and the secrets that the operation replaces.',
  'status.keyLeftTo':
    'After a leak on a member of a pair, the RotationPolicy that replaces the encryption key. The operation skips that target.',
  'status.joinRotation': 'Fingerprints of the old and new join secrets.',
  'status.joinRotation.returnedTokens': 'Old tokens that worked again during the rotation, until Ichor revoked them.',
  'status.caRotation.apidRestarts': 'The restarts of apid that end connections opened under the old Talos CA.',
  'status.caRotation.approvedNodes': 'The nodes at the start of a `compromised` rotation whose spec lists none.',
};

/** Reasons that concern the join secrets and leaks, with their advice. */
export const ROTATION_REASONS = {
  SourceRefused:
    'The bundle to rotate to cannot be used, and no node was changed. Fix what the message names. An operation that names a Secret starts once that Secret is corrected. Otherwise, abort it and start again.',
  RevokingToken: 'Ichor deletes the Secret of the old bootstrap token. Running kubelets do not use it.',
  JoinSecretUnsupported: `This cluster cannot rotate the target now. Do what the message says, or ${CLAUSES.omitTarget.cli}.`,
  MeshDown:
    'A KubeSpan tunnel is down. Before a trial of the cluster identity, fix it: see talosctl -n NODE get kubespanpeerstatuses. During a trial, wait: unless the tunnels come back, Talos restores the old identity after three minutes.',
  RestartingApid:
    'Ichor restarts apid to end connections that were opened under the old Talos CA. The Talos API of the node is unavailable for a few seconds.',
  NodeNotApproved:
    'A node appeared, changed its address or was left out after a leak, and Ichor sends it no new secret. If it is yours, run ichor cluster rotate --approve-node NAME during a rotation, or else ichor config apply --approve-node NAME. Otherwise delete its Node.',
} as const satisfies Record<string, string>;
