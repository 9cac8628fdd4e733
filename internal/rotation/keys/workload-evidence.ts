import type { KeyRotationStatus, WorkloadRecord } from '../../../api/v1alpha1/index.ts';
import { act, type Decision } from '../decision.ts';
import { someNames } from '../names.ts';
import { wallDate } from '../wall-time.ts';
import type { StaleWorkload } from '../workloads/model.ts';
import { shownName } from '../workloads/names.ts';
import { leftRecord, withRecords } from '../workloads/records.ts';
import { heldText } from '../workloads/restart.ts';
import { isCsiPlugin } from '../workloads/steps.ts';
import type { KeyContext } from './context.ts';
import type { TokenHolder } from './observation.ts';

/** The entry of `status.keyRotation.evidence` that names the workloads that the rotation did not wait for. */
const BROKEN_WORKLOADS_CHECK = 'Workloads that were not ready';

/**
 * The name of the status entry that lists the remaining workloads whose pods still ran when the old key stopped
 * working.
 */
const NOT_RESTARTED_CHECK = 'Workloads that were not restarted';

/** Keeps the status's list of skipped workloads current, for the summary and the report. */
export function nameSkipped(context: KeyContext, skipped: readonly TokenHolder[]): Decision | undefined {
  const text = 'skipped workloads whose pods have not been ready since before the rotation';
  return listed(
    context,
    BROKEN_WORKLOADS_CHECK,
    text,
    skipped.map(({ owner }) => ({ owner })),
  );
}

/** Records the workloads that Ichor leaves running, each with the cause. */
export function nameNotRestarted(context: KeyContext, left: readonly StaleWorkload[]): Decision | undefined {
  return listed(
    context,
    NOT_RESTARTED_CHECK,
    'workloads that were not restarted with the new service-account key',
    left,
    // A plugin whose token is renewed only later needs no restart after all.
    ({ action, procedure }) => action === 'Left' && isCsiPlugin(procedure),
  );
}

/** The clause that names the workloads that the rotation did not wait for, if there are any. */
export function skippedAsBroken({ evidence = [] }: Pick<KeyRotationStatus, 'evidence'>): string | undefined {
  return evidence.find(({ check }) => check === BROKEN_WORKLOADS_CHECK)?.message;
}

function listed(
  { status: { evidence = [] }, shared }: KeyContext,
  check: string,
  text: string,
  workloads: readonly Pick<StaleWorkload, 'owner' | 'heldBy' | 'procedure'>[],
  isDropped: (record: WorkloadRecord) => boolean = () => false,
): Decision | undefined {
  const message = workloads.length === 0 ? undefined : `${text}: ${heldText(workloads)}`;
  if (evidence.find((each) => each.check === check)?.message === message) return undefined;
  const entry = message === undefined ? [] : [{ check, time: wallDate(shared.observation), message }];
  const kept = shared.observation.operation.status.caRotation.workloads?.filter((each) => !isDropped(each));
  const after = {
    evidence: [...evidence.filter((each) => each.check !== check), ...entry],
    workloads: withRecords({ workloads: kept }, workloads.map(leftRecord)),
  };
  const names = someNames(
    workloads.map(({ owner }) => shownName(owner)),
    3,
  );
  return act({ kind: 'update-status' }, 'AwaitingTokens', `${text}: ${names || 'none'}`, { after });
}
