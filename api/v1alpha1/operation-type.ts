import { type Abandonable, rotationAbandonable } from './abandonable.ts';
import { type KeyTarget, keyTargetsOf } from './key-rotation.ts';
import type { CaRotationStatus, OperationStatus, TalosOperation } from './operation.ts';
import { CA_STAGES, isAtLeast, KEY_STAGES, type OperationStage } from './stages.ts';
import { type CaTarget, DEFAULT_CA_TARGETS } from './targets.ts';

type Operation = Pick<TalosOperation, 'spec' | 'status'>;

/** What every operation type records while it rolls a config out. */
export type RolloutStatus = Pick<CaRotationStatus, 'stageStartedAt' | 'applied' | 'inFlight'>;

/** The rollout state of an operation of any type. */
export function rolloutOf(status: OperationStatus): RolloutStatus {
  return status.keyRotation ?? status.caRotation;
}

/** The stages of an operation's type, in order. */
export function stagesOf({ spec }: Pick<Operation, 'spec'>): readonly OperationStage[] {
  return spec.type === 'KeyRotation' ? KEY_STAGES : CA_STAGES;
}

/** The CAs or keys that an operation replaces, with defaults applied. */
export function targetsOfOperation({ spec, status }: Operation): readonly (CaTarget | KeyTarget)[] {
  if (spec.type === 'KeyRotation') return status.keyRotation?.targets ?? keyTargetsOf(spec.keyRotation);
  return caTargetsOf({ spec, status });
}

function caTargetsOf({ spec, status }: Operation): readonly CaTarget[] {
  return [status.caRotation.targets, spec.caRotation?.targets].find((each) => each?.length) ?? DEFAULT_CA_TARGETS;
}

/** Whether deleting an operation abandons it now, or is held until it is complete. */
export function operationAbandonable(operation: Operation): Abandonable {
  const { stage } = operation.status;
  if (operation.spec.type === 'CARotation' || stage === 'Done') {
    return rotationAbandonable(stage, caTargetsOf(operation));
  }
  return isAtLeast(stage, 'Issuing')
    ? { abandonable: false, why: 'stored objects or tokens may already depend on the new keys' }
    : { abandonable: true, why: 'nothing is encrypted or signed with the new keys yet' };
}
