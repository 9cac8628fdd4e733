import { type PodRisks, podRisksOf } from '../../../pkg/kube/nodes/drain-risks.ts';
import { examinePods } from '../../../pkg/kube/nodes/drain-workloads.ts';
import { splitOwner } from '../../../pkg/kube/workloads/owner-name.ts';
import { podsOnNodes } from '../../../pkg/kube/workloads/pods.ts';
import { viaAny } from '../../engine/observe/kubernetes.ts';
import { readLosses } from '../../engine/workloads/reboot-losses.ts';
import { readStorageReports } from '../../engine/workloads/reporters.ts';
import type { DrainedPod } from '../../rotation/drain/model.ts';
import { movesMs } from '../../rotation/drain/moves.ts';
import { type Obstacle, obstaclesOf } from '../../rotation/drain/obstacles.ts';
import { drainsNodes, shorterTimeoutMs } from '../../rotation/drain/policy.ts';
import { costOf, readyText } from '../../rotation/drain/replicas.ts';
import { lastCopiesText, undeletableText } from '../../rotation/drain/stuck-pods.ts';
import { wayOf } from '../../rotation/drain/ways.ts';
import { isExpendable, lostText } from '../../rotation/drain/workloads.ts';
import { someNames } from '../../rotation/names.ts';
import { blocking as blocks, type Draft, type Note, notes } from '../../rotation/notes.ts';
import type { Observation, Reading } from '../../rotation/observation.ts';
import { type Loss, lossesText } from '../../rotation/reboot/losses.ts';
import type { StorageReading } from '../../rotation/reboot/model.ts';
import { cutOffText } from '../../rotation/reboot/storage.ts';
import { workloadNames } from '../../rotation/workloads/names.ts';
import { isUrgent } from '../../rotation/workloads/restart.ts';
import type { ClusterStore } from '../../store/index.ts';
import type { ClusterView } from '../cluster-view.ts';
import { roomWarning } from './room-warning.ts';

/** The usual wait for the controllers before a cordon. It takes two readings, and longer if a leader is new. */
const USUAL_LEADERS_MS = 5_000;

type Reader = Pick<ClusterView, 'session'> & { readonly store: ClusterStore };

interface DrainWarnings {
  readonly notes: Note[];
  readonly drainMs: number;
}

/** The pods of the nodes that will reboot, and those of them that would block. */
interface Stakes {
  readonly pods: readonly DrainedPod[];
  readonly blocking: Record<Obstacle, readonly DrainedPod[]>;
}

/**
 * Warns about the nodes that will reboot: their storage, workloads that would not come back, pods and data that a drain
 * would destroy, and PodDisruptionBudgets that would block it. `drainMs` is what the workloads add to each reboot.
 */
export async function drainWarnings(
  { session, store }: Reader,
  observation: Observation,
  nodes: readonly string[],
): Promise<DrainWarnings> {
  const { machines, operation, now } = observation;
  const planes = machines.filter(({ role }) => role === 'controlplane');
  const servers = { session, ask: planes.filter(({ talos }) => talos.known) };
  const options = { now, isOnlyNode: machines.length === 1, room: drainsNodes(observation) ? {} : undefined };
  const [listed, storage] = await Promise.all([
    viaAny(servers, (client) => podsOnNodes(client, nodes)),
    operation.spec.ignoreStorage?.includes('all')
      ? undefined
      : viaAny(servers, (client) => readStorageReports(client, operation, store)),
  ]);
  if (!listed.known)
    return {
      notes: notes('risk', `The pods that a drain would evict could not be listed: ${listed.message}`),
      drainMs: 0,
    };
  const risks = podRisksOf(listed.value);
  const [pods, losses] = await Promise.all([
    viaAny(servers, (client) => examinePods(client, listed.value, options)),
    viaAny(servers, (client) => readLosses(session, client, listed.value, { machines, now })),
  ]);
  const systems = storage?.known ? storage.value : [];
  const faults = systems.flatMap((system) => system.faults.flatMap(({ text, isMuted }) => (isMuted ? [] : text)));
  // Without a drain, every pod is down until its node is back.
  const atStake = (pods.known ? pods.value : []).map((pod) =>
    drainsNodes(observation) ? pod : { ...pod, isTied: true },
  );
  const stakes = { pods: atStake, blocking: obstaclesOf(observation, atStake) };
  const warnings = notes(
    'risk',
    ...(pods.known ? lossWarnings(stakes) : [`Ichor could not check that drained pods can come back: ${pods.message}`]),
    storage?.known === false && `The health of Ceph and Longhorn could not be read: ${storage.message}`,
    ...systems.map((system) => system.cutOff && `Reboots may block: ${cutOffText(system)}`),
    faults.length > 0 && `Storage is already unhealthy, and reboots do not wait for this: ${someNames(faults, 3)}.`,
  );
  const all = [
    ...warnings,
    ...erasureNotes(losses, risks),
    ...(drainsNodes(observation) ? [...evictionNotes(stakes), ...stopNotes(observation, stakes)] : []),
    ...storageNotes(observation, risks, systems),
    ...outageNotes(observation, stakes),
  ];
  const leadersMs = drainsNodes(observation) && !isUrgent(operation) ? USUAL_LEADERS_MS : 0;
  const drainMs = machines.length > 1 ? Math.round(movesMs(operation, atStake) / nodes.length) : 0;
  return { notes: all, drainMs: leadersMs + drainMs };
}

function owners(pods: readonly DrainedPod[]): string {
  return workloadNames(pods.map(({ owner }) => owner));
}

/** Whether all pods of a workload are on one node, and will be ready only by the time of its drain. */
function isStartingAlone({ state, replicas }: DrainedPod): boolean {
  return state === 'starting' && replicas?.ready === 0 && replicas.here.length === replicas.size;
}

function outageNotes(observation: Observation, { pods, blocking }: Stakes): Note[] {
  const { machines, operation } = observation;
  const isAwaited = ({ owner }: DrainedPod): boolean => machines.length > 1 && !isExpendable(operation, owner);
  const isGuarded = (pod: DrainedPod): boolean => isAwaited(pod) && operation.spec.drain !== 'Never';
  const { outage, majority, degraded, turns } = Object.groupBy(
    pods.filter(({ servesVolumes }) => !servesVolumes && machines.length > 1),
    (pod) => {
      if (isStartingAlone(pod)) return 'outage';
      const cost = costOf(pod, isGuarded(pod)) ?? (costOf(pod, false) ? 'turns' : 'none');
      return cost === 'degraded' && !blocking.degraded.includes(pod) ? 'majority' : cost;
    },
  );
  const lacking = pods.filter((pod) => pod.lacksRoom && pod.replicas && wayOf(operation, pod) === 'moves');
  const expected = (outage ?? []).filter((pod) => !lacking.includes(pod));
  const { moving, waiting } = Object.groupBy(expected, (pod) =>
    wayOf(operation, pod) === 'moves' ? 'moving' : 'waiting',
  );
  const sealed = pods.filter(({ product }) => product.startsSealed);
  const waits = sealed.some(isAwaited) ? ' The next reboot waits until it is ready.' : '';
  return [
    ...notes(
      'risk',
      degraded &&
        blocks(
          `A reboot would take the majority from ${readyText(degraded)}, so the rotation will block before it.`,
          'Repair the replicas first, or use --skip-workload.',
        ),
      majority && `These workloads have no majority while a node reboots: ${readyText(majority)}.`,
    ),
    ...roomWarning(lacking),
    ...notes(
      'check',
      sealed.length > 0 &&
        `Reboots seal the pods of ${owners(sealed)}. Without auto-unseal, unseal each new pod.${waits}`,
    ),
    ...notes(
      'interruption',
      waiting && `Down for a whole reboot of their node: ${owners(waiting)}.`,
      moving && `Down while they start on another node: ${owners(moving)}.`,
    ),
    ...notes(
      'background',
      turns && `The pods of ${owners(turns)} move one at a time. They stop together only if no other node has room.`,
    ),
  ];
}

function stopNotes({ operation }: Observation, { pods, blocking: { keptOut } }: Stakes): Note[] {
  const running = pods.filter(({ state, hasStopped }) => state !== 'terminating' && !hasStopped);
  const jobs = running.filter(({ owner }) => splitOwner(owner).kind === 'Job');
  const slow = running
    .filter((pod) => wayOf(operation, pod) === 'last' && pod.graceMs > shorterTimeoutMs(operation))
    .map(({ pod, graceMs }) => `${pod} (${graceMs / 1_000} s)`);
  const slowWay = isUrgent(operation) ? 'the reboot may cut it short' : 'their reboot waits until they have stopped';
  return [
    ...notes(
      'risk',
      jobs.length > 0 &&
        `Draining ends the pods of these running Jobs, and a Job without retries fails: ${owners(jobs)}.`,
      keptOut.length > 0 &&
        blocks(
          `These workloads could not return to their cordoned node, so the rotation will block before its drain: ${owners(keptOut)}.`,
          'Uncordon the node, or use --skip-workload.',
        ),
    ),
    ...notes(
      'interruption',
      slow.length > 0 && `These pods have a long grace period, so ${slowWay}: ${someNames(slow)}.`,
    ),
  ];
}

function lossWarnings({ pods, blocking }: Stakes): Draft[] {
  const { holdingStorage: holding, lost } = blocking;
  const { stopped, awaited } = Object.groupBy(
    pods.filter((each) => each.cannotReturn !== undefined && !holding.includes(each)),
    (each) => (lost.includes(each) ? 'awaited' : 'stopped'),
  );
  return [
    holding.length > 0 &&
      blocks(
        `These pods keep storage on their node and could not come back, so the rotation will block before its drain: ${undeletableText(holding)}.`,
      ),
    stopped !== undefined && `A reboot stops these workloads, and they may not come back: ${lostText(stopped)}.`,
    awaited !== undefined &&
      blocks(
        `These workloads could not come back from a reboot, so the rotation will block before it: ${lostText(awaited)}.`,
        'Fix them first, or accept their loss with --skip-workload.',
      ),
  ];
}

function storageNotes(
  { machines, operation }: Observation,
  { storagePods, storageDaemons }: PodRisks,
  systems: readonly StorageReading[],
): Note[] {
  if (storagePods.length === 0 || machines.length === 1 || operation.spec.evacuationHook !== undefined) return [];
  const unwatched = storageDaemons.filter(({ reportedBy }) => !systems.some(({ reporter }) => reporter === reportedBy));
  const hint = 'To wait for it, or to move the data away first, use --evacuation-hook.';
  if (unwatched.length > 0)
    return notes('risk', [
      `These pods hold storage whose recovery Ichor does not check between reboots: ${someNames(unwatched.map(({ pod }) => pod))}.`,
      hint,
    ]);
  const awaited = ['ready pods', ...systems.map(({ name }) => name)].join(' and ');
  return notes('background', [
    `Between reboots, Ichor waits for ${awaited}, but not for other replicated storage.`,
    hint,
  ]);
}

function budgetsOf(pods: readonly DrainedPod[]): string[] {
  return [...new Set(pods.flatMap((pod) => pod.budgets.map(({ name }) => name + lastCopiesText(pod))))];
}

function erasureNotes(losses: Reading<readonly Loss[]>, { barePods }: PodRisks): Note[] {
  const holding = losses.known ? losses.value.filter(({ volumes }) => volumes.length > 0) : [];
  return notes(
    'risk',
    barePods.length > 0 && `A reboot deletes these pods, and no controller recreates them: ${barePods.join(', ')}.`,
    holding.length > 0 && `A reboot erases the data of these pods: ${lossesText(holding)}.`,
    !losses.known && `Ichor could not check which pods hold data that a reboot erases: ${losses.message}`,
  );
}

function evictionNotes({ pods, blocking }: Stakes): Note[] {
  const { impossible = [], operated = [] } = Object.groupBy(pods, ({ budget }) => budget ?? 'none');
  const refused = operated.filter(({ refusal }) => refusal !== undefined);
  const [impossibleBudgets, operatedBudgets] = [budgetsOf(impossible), budgetsOf(refused)];
  const isPassed = blocking.impossible.length === 0;
  const steps = new Set(
    blocking.impossible.flatMap(({ product }) => product.needsStandby ?? product.releasesLastCopy ?? []),
  );
  const hopeless: Draft = isPassed
    ? `These PodDisruptionBudgets allow no eviction, so their pods stop with the node: ${impossibleBudgets.join(', ')}.`
    : blocks(
        [
          `The drain cannot finish unless these PodDisruptionBudgets change, so the rotation will block before it: ${impossibleBudgets.join(', ')}.`,
          ...steps,
        ].join(' '),
        impossible.every(({ servesVolumes }) => servesVolumes)
          ? 'No skip overrides the budget of a storage daemon.'
          : 'To let their pods stop with the node, use --skip-workload.',
      );
  const sick = blocking.exhausted.filter((each) => !blocking.degraded.includes(each));
  const isSwitchover = refused.every(({ product }) => product.needsStandby);
  return [
    ...notes(
      'risk',
      impossibleBudgets.length > 0 && hopeless,
      sick.length > 0 &&
        blocks(
          `A PodDisruptionBudget now allows no eviction of ${readyText(sick)}, so the rotation will block before the drain.`,
        ),
    ),
    ...notes(
      isSwitchover ? 'background' : 'risk',
      operatedBudgets.length > 0 &&
        `The drain waits for an operator to lift these PodDisruptionBudgets, which it may refuse for the only copy of some data: ${someNames(operatedBudgets)}.`,
    ),
  ];
}
