import { type OperationSpec, restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { type Draft, type Note, notes } from '../notes.ts';
import { volumesText } from './data.ts';
import { isRestartedBy, type StaleWorkload } from './model.ts';
import { workloadNames } from './names.ts';
import { heldText } from './restart.ts';
import { stepClause, stepOf } from './steps.ts';
import {
  isCoveredBy,
  isUnaffected,
  restartsApplications,
  restartsInPlace,
  type Verdict,
  verdictOf,
} from './verdict.ts';

/** The facts about a rotation that determine whether its options for workloads have any effect. */
export interface WorkloadEffects {
  readonly changesRootCa: boolean;
  readonly changesSigner: boolean;
  readonly reboots: boolean;
}

/** A workload that the rotation will make stale, as it is now. */
export interface PlannedWorkload extends StaleWorkload {
  /** Why its pods are evicted in place of a rollout, in one clause. */
  readonly evictedBecause?: string;
  /** How long its pods took to become ready, on average. */
  readonly startMs?: number;
  /** In how many batches a rollout replaces its pods. Without a rollout, they go one at a time. */
  readonly batches?: number;
  /** Whether its rollout needs an extra pod, which may not fit on a node or in a quota. */
  readonly lacksRoom?: boolean;
  /** Whether the policy `Needed` may leave it running. */
  readonly mayBeSpared?: boolean;
  /** Whether the switch to the new CA will wait for its owner. */
  readonly isAwaited?: true;
}

/** A workload as a plan shows it. */
export interface JudgedWorkload
  extends Pick<PlannedWorkload, 'owner' | 'pods' | 'restartable' | 'isAwaited'>,
    Omit<Verdict, 'isAwaited'> {
  /** How its owner restarts it, if Ichor does not. */
  readonly step?: string;
}

/** The verdict on each workload of a plan. */
export function judged(spec: Spec, workloads: readonly PlannedWorkload[]): JudgedWorkload[] {
  return workloads.map((each) => {
    const { owner, pods, restartable, isAwaited } = each;
    const { verdict, reason } = plannedVerdict(spec, each);
    return {
      owner,
      pods,
      restartable,
      verdict,
      reason,
      ...(verdict === 'yours' && { step: stepClause(stepOf(each)) }),
      ...(isAwaited && { isAwaited }),
    };
  });
}

const NEEDED = { restartWorkloads: 'Needed' } as const;

/** A workload that the policy neither restarts nor waits for is the owner's only if it may need the restart. */
function plannedVerdict(spec: Spec, workload: PlannedWorkload): Verdict {
  const found = verdictOf(spec, workload);
  const isLeft = found.verdict === 'yours' && !found.isAwaited && restartPolicyOf(spec) !== 'Wait';
  return isLeft && isUnaffected(workload) ? verdictOf(NEEDED, workload) : found;
}

type Spec = Pick<OperationSpec, 'restartWorkloads' | 'rootCaBundle' | 'drain' | 'skipWorkloads' | 'rotation'>;

/** Warns about options that differ from their default and have no effect on this rotation. */
export function idleOptionWarnings(
  { restartWorkloads, rootCaBundle, drain = 'Auto', skipWorkloads = [] }: Spec,
  { changesRootCa, changesSigner, reboots }: WorkloadEffects,
): string[] {
  return [
    restartWorkloads !== undefined &&
      (restartsApplications(restartWorkloads) || restartWorkloads === 'Wait') &&
      !(changesRootCa || changesSigner) &&
      `The restart policy ${restartWorkloads.toLowerCase()} has no effect: only the Kubernetes CA and the service-account key need restarts.`,
    skipWorkloads.length > 0 &&
      !(changesRootCa || changesSigner || reboots) &&
      '--skip-workload has no effect, because no workload is restarted.',
    rootCaBundle === 'Skip' &&
      !changesRootCa &&
      '--root-ca-bundle has no effect, because the Kubernetes CA is not rotated.',
    drain !== 'Auto' && !reboots && '--drain has no effect, because no node is rebooted.',
  ].filter((each) => each !== false);
}

/** Which workloads the policy restarts, which it cannot, and which it leaves out. The nodes in `rebooted` may reboot. */
export function restartNotes(
  spec: Spec,
  changesRootCa: boolean,
  workloads: readonly PlannedWorkload[],
  rebooted: readonly string[] = [],
): Note[] {
  const policy = restartPolicyOf(spec);
  if (policy === 'Never' || policy === 'Wait') return [];
  const selected = workloads.filter((each) => isRestartedBy(policy, each));
  const held = workloads.flatMap((each) => {
    const { verdict, reason, isAwaited } = verdictOf(spec, each);
    if (isAwaited) return { ...each, heldBy: reason };
    return verdict === 'restart' && each.heldBy !== undefined ? each : [];
  });
  const { inPlace = [], replaced = [] } = Object.groupBy(selected, (each) =>
    restartsInPlace(spec, each) ? 'inPlace' : 'replaced',
  );
  const kept = inPlace.filter(({ dataPods }) => !dataPods?.some(({ node }) => rebooted.includes(node)));
  const erased = namesByRemark(replaced, ({ dataPods }) => dataPods && volumesText(dataPods));
  const managed = namesByRemark(replaced, ({ managedBy }) => managedBy);
  const evicted = namesByRemark(selected, ({ evictedBecause }) => evictedBecause);
  const lacking = namesByRemark(
    selected.filter(({ lacksRoom }) => lacksRoom),
    ({ isQuotaFull }) => (isQuotaFull ? 'full quota' : 'full nodes'),
  );
  const down = selected.filter(({ goesDown }) => goesDown).map(({ owner }) => owner);
  const covered = workloads.filter((each) => isCoveredBy(policy, each) && !verdictOf(spec, each).isAwaited);
  const uncovered = changesRootCa ? workloads.filter((each) => !isCoveredBy(policy, each)) : [];
  const skipped = uncovered.filter((each) => isRestartedBy('Needed', each)).map(({ owner }) => owner);
  const yours = [...judged(spec, covered), ...judged({ ...spec, ...NEEDED }, uncovered)];
  const blocks = !spec.rotation?.compromised || held.some(({ system }) => system !== undefined);
  const outcome = changesRootCa
    ? `If that lasts, the rotation ${blocks ? 'blocks until you fix the cause or skip them' : 'continues without them'}`
    : 'If that lasts, their pods keep the old tokens until those are renewed';
  return [
    ...notes(
      'risk',
      held.length > 0 && `These workloads cannot be restarted now. ${outcome}: ${heldText(held)}.`,
      lacking.length > 0 &&
        `There may be no room for the extra pod that a rollout starts: ${lacking}. The restart then stalls until you free some or delete the old pod, unless it displaces other pods.`,
      policy === 'System' &&
        !workloads.some(({ system }) => system === 'network') && [
          'The restart policy system matches no CNI or kube-proxy.',
          'If the cluster has one, leave out --restart-policy.',
        ],
    ),
    ...notes(
      'check',
      policy === 'Rolling' && selected.length === 0 && 'The restart policy rolling matches no workload.',
      skipped.length > 0 && [
        `These workloads are not restarted, and lose API access in Issuing if they read ca.crt only at startup: ${workloadNames(skipped, 12)}.`,
        'Leave out --restart-policy to restart them.',
      ],
      down.length > 0 &&
        `These workloads are down for a moment at each restart, one at a time: ${workloadNames(down)}.`,
      erased.length > 0 && `A restart erases the data of these workloads: ${erased}.`,
      evicted.length > 0 &&
        `A rollout does not suit these workloads, so Ichor evicts their pods one at a time: ${evicted}.`,
      managed.length > 0 &&
        `An operator manages these workloads. If it undoes a restart, Ichor evicts their pods one at a time, which interrupts a single replica: ${managed}.`,
      ...yoursNotes(yours, workloads, momentOf(spec, changesRootCa)),
    ),
    ...notes(
      'interruption',
      policy === 'Needed' && { text: countsText(judged(spec, workloads)), isGeneral: true },
      selected.length > 0 &&
        `Workloads that restart, at most twice: ${workloadNames(selected.map(({ owner }) => owner))}.`,
      kept.length > 0 &&
        `These hold data in an emptyDir, so only their containers restart: ${workloadNames(kept.map(({ owner }) => owner))}.`,
    ),
  ];
}

/** Lists the workloads that have a remark. Those with the same one share it. */
function namesByRemark(
  workloads: readonly PlannedWorkload[],
  remarkOf: (workload: PlannedWorkload) => string | undefined,
): string {
  return [...Map.groupBy(workloads, remarkOf)]
    .flatMap(([remark, group]) => (remark ? `${workloadNames(group.map(({ owner }) => owner))} (${remark})` : []))
    .join(', ');
}

const AT_HAND_OFF = 'at the hand-off';

function countsText(workloads: readonly JudgedWorkload[]): string {
  const { restart = [], unaffected = [], yours = [] } = Object.groupBy(workloads, ({ verdict }) => verdict);
  return `Workloads: ${restart.length} to restart, ${unaffected.length} unaffected, ${yours.length} yours to restart.`;
}

/** When a new pod gets what the old one lacks. */
function momentOf({ rootCaBundle, rotation }: Spec, changesRootCa: boolean): string {
  return changesRootCa && rootCaBundle !== 'Skip' && !rotation?.compromised ? AT_HAND_OFF : 'after Issuing';
}

const MAX_STEPS = 12;

/** Names the workloads that are the owner's to restart. Those with the same reason and step share a line. */
function yoursNotes(workloads: readonly JudgedWorkload[], facts: readonly PlannedWorkload[], moment: string): Draft[] {
  const yours = workloads.filter(({ verdict }) => verdict === 'yours');
  const groups = [...Map.groupBy(yours, ({ reason, step }) => `(${reason}): ${step}`)];
  const names = (group: readonly JudgedWorkload[]): string => workloadNames(group.map(({ owner }) => owner));
  const rest = groups.slice(MAX_STEPS).flatMap(([, group]) => group);
  const drafts = groups.slice(0, MAX_STEPS).map(([text, group]) => {
    const lead = `Yours to restart ${moment}: ${names(group)}`;
    const first = facts.find(({ owner }) => owner === group[0]?.owner);
    // The hand-off gives a command's caveats, while the rotation can still be aborted.
    const command = moment === AT_HAND_OFF && first && !first.dataPods && stepOf(first).command;
    return { text: `${lead} ${text}`, ...(command && { brief: `${lead}: ${command}` }) };
  });
  if (rest.length > 0) drafts.push({ text: `Also yours to restart ${moment}: ${names(rest)}.` });
  return drafts;
}
