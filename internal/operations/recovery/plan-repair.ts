import type { CommandText } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { staleKubelets } from '../../rotation/repair/kubelets.ts';
import { showsRestore } from '../../rotation/repair/leftovers.ts';
import { repairOf } from '../../rotation/repair/model.ts';
import { admit } from '../admission/admit.ts';
import { factsOf } from '../admission/facts.ts';
import type { Refusal, Repair, ReplaceExpired } from '../admission/move.ts';
import { refusalError } from '../admission/ways-out.ts';
import { createClusterView } from '../cluster-view.ts';
import type { OperationError } from '../error.ts';
import { type ApplyRequest, draftRepair, type RepairDraft, repairToResume } from './draft-repair.ts';
import { type ConfigPorts, inspectDrift, REPAIR } from './inspect.ts';

/** The dependencies of a repair, and the caller's formatter for suggested commands. */
export interface RepairPorts extends ConfigPorts {
  readonly commandText?: CommandText;
}

/** What a repair would do. */
export interface ApplyPlan extends RepairDraft {
  /** Whether there are signs that etcd was restored from an older snapshot. */
  readonly looksRestored: boolean;
  /** Why the repair cannot start. */
  readonly blocked: OperationError | undefined;
  /** The reason code of that refusal. */
  readonly refusedFor: Refusal['reason'] | undefined;
}

/**
 * The refusals for which no repair plan is shown: an invalid exclusion, or a rotation, which makes drift meaningless.
 */
const WITHOUT_PLAN: readonly Refusal['reason'][] = ['ForeignOperation', 'RotationInterrupted', 'InvalidExclusion'];

/** Finds the drift and asks whether it may be repaired. Changes nothing. Errors: `refused` during a rotation. */
export async function planConfigApply(
  ports: RepairPorts,
  request: ApplyRequest,
  kind: (Repair | ReplaceExpired)['kind'] = 'repair',
): Promise<ApplyPlan> {
  using view = createClusterView(ports);
  const facts = factsOf({ ...ports, view }, () => inspectDrift(ports, view, { ...REPAIR, ...request.spec }));
  const move = { kind, request };
  const refusal = await admit(move, facts);
  const blocked = refusal && (await refusalError(move, refusal, facts));
  if (refusal && blocked && WITHOUT_PLAN.includes(refusal.reason)) throw blocked;
  const draft = draftRepair(await facts.drift(), request, await repairToResume(ports));
  // An unfinished re-encryption suggests an etcd restore only if it purges etcd's history, not if it just renames the
  // key.
  const moving = draft.underWay?.spec;
  const isMoving = moving !== undefined && keepsKey(moving) && moving.keyRotation?.purgeHistory === true;
  const isOnlyKeys = repairOf(draft).secrets.every(({ target }) => target === 'etcd-encryption');
  return {
    ...draft,
    blocked,
    refusedFor: refusal?.reason,
    looksRestored: isMoving || staleKubelets(draft).length > 0 || (showsRestore(draft) && isOnlyKeys),
  };
}
