import { type Abandonable, rotationAbandonable } from './abandonable.ts';
import { KEY_TARGETS, keyTargetsOf } from './key-rotation.ts';
import type { CaRotationStatus, OperationSpec, OperationStatus, TalosOperation } from './operation.ts';
import { rotationTargetsOf, TARGETS, type Target } from './rotation.ts';
import { CA_STAGES, isAtLeast, KEY_STAGES, OPERATION_STAGES, type OperationStage } from './stages.ts';
import { CA_TARGETS, type CaTarget, DEFAULT_CA_TARGETS, isCaTarget, JOIN_TARGETS } from './targets.ts';

type Operation = Pick<TalosOperation, 'spec' | 'status'>;

/** A track is one part of an operation: a family of secrets that are replaced in the same way, or drift repair. */
export type TrackName = 'ca' | 'join' | 'keys' | 'repair';

/** The three families of secrets with their targets, in the order in which an operation evaluates them. */
const TRACK_TARGETS: readonly (readonly [TrackName, readonly Target[]])[] = [
  ['ca', CA_TARGETS],
  ['join', JOIN_TARGETS],
  ['keys', KEY_TARGETS],
];

/** What every operation type records while it rolls a config out. */
export type RolloutStatus = Pick<CaRotationStatus, 'stageStartedAt' | 'applied' | 'inFlight'>;

/** The rollout state of an operation of any type. */
export function rolloutOf(status: OperationStatus): RolloutStatus {
  return status.keyRotation ?? status.caRotation;
}

/** The kinds of work that an operation includes: rotating CAs, join secrets or keys, or repairing drift. */
export function tracksOf(spec: OperationSpec): readonly TrackName[] {
  switch (spec.type) {
    case 'CARotation':
      return ['ca'];
    case 'KeyRotation':
      return ['keys'];
    case 'Repair':
      return ['repair'];
    case 'Rotation': {
      const targets = rotationTargetsOf(spec.rotation);
      return TRACK_TARGETS.filter(([, own]) => own.some((each) => targets.includes(each))).map(([name]) => name);
    }
  }
}

/** Whether an operation restores the bundle's secrets on the nodes, and so replaces none. */
export function isRepair(spec: OperationSpec): boolean {
  return tracksOf(spec).includes('repair');
}

/** The stages of an operation's type, in order. */
export function stagesOf({ spec }: Pick<Operation, 'spec'>): readonly OperationStage[] {
  switch (spec.type) {
    case 'CARotation':
      return CA_STAGES;
    case 'KeyRotation':
      return KEY_STAGES;
    case 'Rotation':
      return OPERATION_STAGES;
    case 'Repair':
      return ['Pending', 'Accepting', 'Finalizing', 'Done'];
  }
}

/** The CAs to rotate: those in the spec, or the defaults. Only meaningful for an operation that rotates CAs. */
export function caTargetsOf(spec: OperationSpec): readonly CaTarget[] {
  return spec.caRotation?.targets?.length ? spec.caRotation.targets : DEFAULT_CA_TARGETS;
}

/** The secrets that an operation replaces, with defaults applied. */
export function targetsOfOperation({ spec, status }: Operation): readonly Target[] {
  const targets: Record<TrackName, readonly Target[]> = {
    ca: status.caRotation.targets.length > 0 ? status.caRotation.targets : caTargetsOf(spec),
    keys: status.keyRotation?.targets ?? keyTargetsOf(spec.keyRotation),
    join: JOIN_TARGETS.filter((target) => rotationTargetsOf(spec.rotation).includes(target)),
    repair: [],
  };
  const all = tracksOf(spec).flatMap((track) => targets[track]);
  return IS_COMBINED[spec.type] ? TARGETS.filter((target) => all.includes(target)) : all;
}

/** For each operation type, whether its targets are listed in `spec.rotation`. */
const IS_COMBINED: Readonly<Record<OperationSpec['type'], boolean>> = {
  CARotation: false,
  KeyRotation: false,
  Rotation: true,
  Repair: false,
};

/**
 * Whether this operation takes its targets from the rotation record that a deleted operation left. An operation of type
 * `Rotation` does not: it must name the same targets itself.
 */
export function adoptsTargets(spec: OperationSpec): boolean {
  return !IS_COMBINED[spec.type];
}

/** Whether deleting an operation aborts it now, or the deletion waits until the operation is complete. */
export function operationAbandonable(
  operation: Operation,
  targets: readonly Target[] = targetsOfOperation(operation),
): Abandonable {
  const { spec, status } = operation;
  const usual = abandonableAt(status.stage, targets);
  // Refuse the abort if `DeletionHeld` is true: the nodes are past the point of no return, although `stage` is not.
  if (usual.abandonable && status.conditions.some((each) => each.type === 'DeletionHeld' && each.status === 'True'))
    return { abandonable: false, why: 'a control plane already uses the new secrets' };
  // With `meshInterruptions`, allow an abort in Accepting: a try-mode apply in a KubeSpan mesh may never succeed.
  if (usual.abandonable || status.stage !== 'Accepting' || !spec.rotation?.meshInterruptions) return usual;
  return { abandonable: true, why: 'join secrets stay as they were unless a node has kept a new one' };
}

/** Whether a stored operation is being rolled back. One that was deleted too late continues instead. */
export function isBeingAborted(operation: TalosOperation): boolean {
  return operation.metadata.deletionTimestamp !== undefined && operationAbandonable(operation).abandonable;
}

/** Whether an operation that replaces these targets can be aborted in this stage. A repair replaces none. */
export function abandonableAt(stage: OperationStage, targets: readonly Target[]): Abandonable {
  if (!OPERATION_STAGES.includes(stage)) return { abandonable: false, why: 'only a later release knows its stage' };
  const cas = targets.filter(isCaTarget);
  const hasKeys = KEY_TARGETS.some((key) => targets.includes(key));
  const forCas = rotationAbandonable(stage, cas);
  if (stage === 'Done') return forCas;
  if (targets.length === 0) return { abandonable: true, why: 'nodes that were repaired stay repaired' };
  if (!hasKeys && cas.length === 0) {
    return stage === 'Pending'
      ? { abandonable: true, why: 'no node has changed yet' }
      : { abandonable: false, why: 'join secrets are never rolled back' };
  }
  if (!hasKeys) return forCas;
  if (isAtLeast(stage, 'Issuing'))
    return { abandonable: false, why: 'stored objects or tokens may already depend on the new keys' };
  return cas.length > 0 ? forCas : { abandonable: true, why: 'nothing is encrypted or signed with the new keys yet' };
}

/**
 * Fills in `caRotation`, `keyRotation` and the options of a leak response from `spec.rotation`, so that the CA code and
 * the key code each read only their own fields. Applied to every spec before the engine sees it. Idempotent.
 */
export function withRotationDefaults(spec: OperationSpec): OperationSpec {
  if (!IS_COMBINED[spec.type]) return spec;
  const targets = rotationTargetsOf(spec.rotation);
  const [cas, keys] = [targets.filter(isCaTarget), KEY_TARGETS.filter((key) => targets.includes(key))];
  const isLeaked = spec.rotation?.compromised === true;
  return {
    ...spec,
    ...(cas.length > 0 && { caRotation: { targets: cas } }),
    ...(keys.length > 0 && {
      keyRotation: {
        ...(isLeaked && keys.includes('etcd-encryption') && { purgeHistory: true }),
        ...spec.keyRotation,
        targets: keys,
        ...(isLeaked && { oldTokens: 'Invalidate', retainKeys: 0 }),
      },
    }),
    ...(isLeaked && { previousBundle: 'Remove' }),
  };
}
