import { APPROVED_BY_ANNOTATION } from '../../api/v1alpha1/index.ts';
import {
  APPROVE_ANNOTATION,
  type PairStatus,
  type PolicyClusterStatus,
  type RotationPolicySpec,
  type RotationPolicyStatus,
} from '../../api/v1alpha1/resources/index.ts';
import type { Approval, PolicyObservation, Tracked } from './model.ts';
import type { Side } from './pair.ts';
import { bundlesOf, isCompletedBy } from './revisions.ts';

/** The approval, if any, that lets a cluster of a pair start to encrypt with the new key that it has loaded. */
export function approvalOf(observation: PolicyObservation, { status }: Tracked, side: Side): Approval | undefined {
  const { policy, now, clusters } = observation;
  const { phase, standby, checkValue } = side.status;
  if (side.blocker !== undefined || policy.spec.suspend) return undefined;
  if (phase === 'Prepared') {
    if (!isCompletedBy(side.peers, bundlesOf(observation), side.next)) return undefined;
    return { isUnconfirmed: false, text: `The Standby followed the Active to revision ${side.next}.` };
  }
  if (phase !== 'WaitingApproval' || standby === 'Mismatch' || side.isRetired) return undefined;

  const approvedBy = (who: string): Approval => ({
    isUnconfirmed: standby !== 'Prepared',
    text: `${who} approved revision ${side.next} ${STANDBY_WORDS[standby ?? 'Unknown']}.`,
  });
  const { annotations = {} } = policy.metadata;
  if (annotations[APPROVE_ANNOTATION] === checkValue)
    return approvedBy(annotations[APPROVED_BY_ANNOTATION] || 'A user whose name was not recorded');
  const isDue = Date.parse(status.current?.approveAt ?? '') <= now;
  return isDue && timerMayApprove(policy.spec, clusters.length, side.status) ? approvedBy('The timer') : undefined;
}

/**
 * Whether the Standby's state lets a timer approve. Unless configured, the timer waits for a missing report in two
 * cases. If the policy also selects the Standby, silence means that it is unprepared. After a leak the old keys are
 * removed, so only a person may approve without the report.
 */
function timerMayApprove(
  spec: RotationPolicySpec | undefined,
  selected: number,
  { standby, replacesLeakedKey }: PairStatus,
): boolean {
  const needsReport = spec?.etcdEncryption?.deterministic?.requireStandbyReport || selected > 1 || replacesLeakedKey;
  return standby === 'Prepared' || (standby === 'Unknown' && !needsReport);
}

/** When the timer approves a cluster's revision. `undefined` if there is no timer, or while something holds it. */
export function timedApprovalOf(
  {
    spec,
    status,
  }: { readonly spec?: RotationPolicySpec; readonly status?: Pick<RotationPolicyStatus, 'clusters'> | undefined },
  { pair, current, state, reason }: PolicyClusterStatus,
): string | undefined {
  if (pair === undefined || spec?.suspend || state === 'Blocked' || reason === 'InvalidPolicy') return undefined;
  return timerMayApprove(spec, status?.clusters.length ?? 0, pair) ? current?.approveAt : undefined;
}

const STANDBY_WORDS = {
  Prepared: 'after the Standby reported Prepared',
  NotPrepared: 'although the Standby had not prepared it',
  Unknown: 'with no report from the Standby',
} as const;
