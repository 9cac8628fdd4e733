import { APPROVED_BY_ANNOTATION } from '../../api/v1alpha1/index.ts';
import { APPROVE_ANNOTATION } from '../../api/v1alpha1/resources/index.ts';
import type { Approval, PolicyObservation, Tracked } from './model.ts';
import type { Side } from './pair.ts';
import { bundlesOf, isCompletedBy } from './revisions.ts';

/** The approval, if any, that lets a cluster of a pair start to encrypt with the new key that it has loaded. */
export function approvalOf(observation: PolicyObservation, { status }: Tracked, side: Side): Approval | undefined {
  const { policy, now, clusters } = observation;
  const { phase, standby, checkValue, replacesLeakedKey } = side.status;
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
  // Whether timed approval must wait for the Standby to report that it has the key. Unless configured, that applies in
  // two cases. If this policy also selects the Standby, silence means that it is unprepared. After a leak the old keys
  // are removed, so only a person may approve without the report.
  const needsReport =
    policy.spec.etcdEncryption?.deterministic?.requireStandbyReport || clusters.length > 1 || replacesLeakedKey;
  const mayBePrepared = standby === 'Prepared' || (standby === 'Unknown' && !needsReport);
  return mayBePrepared && Date.parse(status.current?.approveAt ?? '') <= now ? approvedBy('The timer') : undefined;
}

const STANDBY_WORDS = {
  Prepared: 'after the Standby reported Prepared',
  NotPrepared: 'although the Standby had not prepared it',
  Unknown: 'with no report from the Standby',
} as const;
