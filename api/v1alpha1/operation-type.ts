import { type Abandonable, rotationAbandonable } from './abandonable.ts';
import { KEY_TARGETS, type KeyTarget, keyTargetsOf } from './key-rotation.ts';
import type { CaRotationStatus, OperationSpec, OperationStatus, TalosOperation } from './operation.ts';
import { CA_STAGES, isAtLeast, KEY_STAGES, type OperationStage } from './stages.ts';
import { type CaTarget, DEFAULT_CA_TARGETS, isCaTarget } from './targets.ts';

type Operation = Pick<TalosOperation, 'spec' | 'status'>;

/** One secret that an operation can replace. */
export type Target = CaTarget | KeyTarget;

/** A family of secrets that are replaced in the same way. */
export type TrackName = 'ca' | 'keys';

/** What every operation type records while it rolls a config out. */
export type RolloutStatus = Pick<CaRotationStatus, 'stageStartedAt' | 'applied' | 'inFlight'>;

/** The rollout state of an operation of any type. */
export function rolloutOf(status: OperationStatus): RolloutStatus {
  return status.keyRotation ?? status.caRotation;
}

/** The tracks of an operation. */
export function tracksOf(spec: OperationSpec): readonly TrackName[] {
  switch (spec.type) {
    case 'CARotation':
      return ['ca'];
    case 'KeyRotation':
      return ['keys'];
  }
}

/** The stages of an operation's type, in order. */
export function stagesOf({ spec }: Pick<Operation, 'spec'>): readonly OperationStage[] {
  switch (spec.type) {
    case 'CARotation':
      return CA_STAGES;
    case 'KeyRotation':
      return KEY_STAGES;
  }
}

/** The CAs that the spec of an operation with a CA track asks for. */
export function caTargetsOf(spec: OperationSpec): readonly CaTarget[] {
  return spec.caRotation?.targets?.length ? spec.caRotation.targets : DEFAULT_CA_TARGETS;
}

/** The secrets that an operation replaces, with defaults applied. */
export function targetsOfOperation({ spec, status }: Operation): readonly Target[] {
  const targets: Record<TrackName, readonly Target[]> = {
    ca: status.caRotation.targets.length > 0 ? status.caRotation.targets : caTargetsOf(spec),
    keys: status.keyRotation?.targets ?? keyTargetsOf(spec.keyRotation),
  };
  return tracksOf(spec).flatMap((track) => targets[track]);
}

/** Whether deleting an operation abandons it now, or is held until it is complete. */
export function operationAbandonable(operation: Operation): Abandonable {
  return abandonableAt(operation.status.stage, targetsOfOperation(operation));
}

/** Whether a rotation of these targets can be abandoned in this stage. */
export function abandonableAt(stage: OperationStage, targets: readonly Target[]): Abandonable {
  const cas = targets.filter(isCaTarget);
  const hasKeys = KEY_TARGETS.some((key) => targets.includes(key));
  const forCas = rotationAbandonable(stage, cas);
  if (!hasKeys || stage === 'Done') return forCas;
  if (isAtLeast(stage, 'Issuing'))
    return { abandonable: false, why: 'stored objects or tokens may already depend on the new keys' };
  return cas.length > 0 ? forCas : { abandonable: true, why: 'nothing is encrypted or signed with the new keys yet' };
}
