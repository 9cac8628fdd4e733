import { withoutLostLeases } from '../conformance/talos/subject.ts';
import type { Facts, RecordedEnd, RecordedStep, Recording, WatchedRecording } from './recording.ts';

/**
 * Lists the differences between a replay and a recording, one sentence each. It compares:
 *
 * - every action by stage, kind and machine, in one order over all machines: the engine's order is fixed (within a
 *   group by name, one worker first and then batches of workers, each of which is one action);
 * - whether kube-apiserver was stopped before the action;
 * - what each apply and each reboot changed on its node;
 * - which CAs the node then stored, served and accepted;
 * - the final state: bundle, boots, Nodes, configurations, PKI values and what Kubernetes publishes.
 *
 * PKI values in the recording's `lacks` are not compared. Any other unknown value (`?`) is a difference.
 * A recording made only from an audit trail has no node data, so only the order of actions is compared.
 *
 * What may differ, and why:
 *
 * - times, and how often something is observed or retried: they depend on the host;
 * - whether and how often a control plane is drained: it depends on the pods on it, which no recording holds;
 * - whether it is asked to give up etcd's leadership: the leader is arbitrary. Both must happen after the cordon and
 *   before the reboot of their machine;
 * - whether the kubelet is restarted: it may have found the new static pods by then;
 * - the order of the reboots within one stage: the etcd leader goes last;
 * - how often the root CA bundle is written and which workloads restart: that depends on namespaces and pods;
 * - whether extension-apiserver-authentication is reset before the last reboots or after them;
 * - the engine's notes in its own status (`update-status`): they change nothing in the cluster;
 * - which control plane drops the old Kubernetes CA last: it is the kube-controller-manager leader, which is arbitrary;
 * - how long a kubelet waits for a client certificate of the new CA (nobody signs while that leader restarts): its
 *   issuer is compared once it has one;
 * - what a worker's apid serves and accepts between two actions on that worker, where there are several control planes:
 *   it gets a new certificate whenever a kube-apiserver stops or returns, from any trustd, which may not have the
 *   stage's config yet. The final state is still compared;
 * - restarts of kube-controller-manager and kube-scheduler without kube-apiserver: both exit when they cannot renew
 *   their Lease in time, as on a busy host.
 */
export function differences(recorded: Recording, replayed: WatchedRecording): string[] {
  const [was, is] = [withoutChance(recorded), withoutChance(replayed)];
  const found = [
    ...differ('the cluster', clusterOf(recorded), clusterOf(replayed)),
    ...orderDifferences(recorded, replayed),
    ...misplaced(recorded.steps, 'recorded'),
    ...misplaced(replayed.steps, 'replayed'),
    ...beforehandDifferences(was, is),
    ...effectDifferences(was.steps, is.steps),
    ...(recorded.end === undefined ? [] : endDifferences(recorded.end, replayed.end)),
  ];
  const lacking = Object.keys(recorded.lacks ?? {});
  return found.filter((each) => !lacking.some((name) => each.includes(`: ${name}: recorded `)));
}

/**
 * The key under which a recording stores the issuer of a kubelet's client certificate, and the value that means "no
 * certificate".
 */
const [SHOWN, NONE] = ['kubelet shows', '-'];

/** The recorded values of a worker's apid that depend on which control plane's trustd signed its certificate. */
const BY_SOME_TRUSTD: readonly string[] = ['apid certificate', 'apid accepted', 'apid serves', 'apid takes'];

/**
 * Removes the workers' apid values from a recording with several control planes, because they vary from run to run
 * until the rotation ends.
 */
function withoutChance<T extends Pick<Recording, 'machines' | 'before' | 'steps'>>(recording: T): T {
  const planes = planesOf(recording.machines);
  if (planes.length < 2) return recording;
  const without = (machine: string | undefined, facts: Facts): Facts =>
    machine === undefined || planes.includes(machine)
      ? facts
      : Object.fromEntries(Object.entries(facts).filter(([name]) => !BY_SOME_TRUSTD.includes(name)));
  return {
    ...recording,
    before: Object.fromEntries(
      Object.entries(recording.before ?? {}).map(([machine, facts]) => [machine, without(machine, facts)]),
    ),
    steps: recording.steps.map((step) =>
      step.became === undefined ? step : { ...step, became: without(step.machine, step.became) },
    ),
  };
}

function clusterOf({ talosVersion, shape, machines, options }: Recording): Facts {
  return {
    'Talos version': talosVersion,
    shape,
    machines: machines.map(({ name, role }) => `${name} (${role})`).join(', '),
    targets: options.targets.join(', '),
    restartWorkloads: options.restartWorkloads,
    previousBundle: options.previousBundle,
  };
}

/** Engine actions that are not compared, because they depend on cluster state that recordings do not capture. */
const BY_CHANCE: readonly string[] = ['drain', 'forfeit-leadership', 'update-status'];
const BY_WORKLOADS: readonly string[] = ['publish-root-ca-bundle', 'restart-workload'];
const BY_TIMING: readonly string[] = ['restart-kubelet'];

function isCompared({ effect, outcome }: RecordedStep): boolean {
  // A refused action changed nothing in the cluster, so it is not compared.
  return ![...BY_CHANCE, ...BY_WORKLOADS, ...BY_TIMING].includes(effect) && outcome !== 'refused';
}

function nameOf({ stage, effect, machine }: RecordedStep): string {
  return `${effect}${machine === undefined ? '' : ` ${machine}`} in ${stage}`;
}

/** Compares the order of Ichor's actions. Reports only the first difference, because later ones follow from it. */
function orderDifferences(recorded: Recording, replayed: Recording): string[] {
  const names = ({ steps, machines }: Recording): string[] =>
    whoeverLeads(rollsByName(resetInFinalizing(steps.filter(isCompared))), planesOf(machines)).map(
      (step) => `${nameOf(step)}${step.stopsFirst ? ' after a stop' : ''}`,
    );
  const [before, now] = [names(recorded), names(replayed)];
  const at = before.findIndex((name, index) => name !== now[index]);
  if (at < 0 && before.length === now.length) return [];
  const index = at < 0 ? before.length : at;
  const after = index === 0 ? 'first' : `after ${before[index - 1]}`;
  return [`${after}: recorded ${before[index] ?? 'the end'}, replayed ${now[index] ?? 'the end'}`];
}

/**
 * If extension-apiserver-authentication was reset during Dropping, moves that step to its place in Finalizing. Both
 * orders are valid, so they must compare as equal.
 */
function resetInFinalizing(steps: readonly RecordedStep[]): readonly RecordedStep[] {
  const early = steps.find(({ effect, stage }) => effect === 'reset-authentication' && stage === 'Dropping');
  if (early === undefined) return steps;
  const moved: RecordedStep = { ...early, stage: 'Finalizing' };
  return steps
    .filter((step) => step !== early)
    .flatMap((step) => (step.effect === 'replace-bundle' ? [step, moved] : [step]));
}

/** Sorts adjacent, complete sequences of cordon, reboot and uncordon by node. Interleaved ones stay as they are. */
function rollsByName(steps: readonly RecordedStep[]): readonly RecordedStep[] {
  const rolledAt = (at: number): string | undefined => {
    const machine = steps[at]?.machine;
    const isRoll = ['cordon', 'reboot', 'uncordon'].every(
      (effect, index) => steps[at + index]?.effect === effect && steps[at + index]?.machine === machine,
    );
    return isRoll ? machine : undefined;
  };
  const at = steps.findIndex((_step, index) => {
    const [first, second] = [rolledAt(index), rolledAt(index + 3)];
    return first !== undefined && second !== undefined && first > second;
  });
  return at < 0
    ? steps
    : rollsByName(steps.toSpliced(at, 6, ...steps.slice(at + 3, at + 6), ...steps.slice(at, at + 3)));
}

function planesOf(machines: Recording['machines']): string[] {
  return machines.filter(({ role }) => role === 'controlplane').map(({ name }) => name);
}

/**
 * Sorts the control planes' applies in Dropping by node, if only the last one is out of order. The engine applies to
 * the kube-controller-manager leader last, and the leader is arbitrary. Any other order is left unchanged.
 */
function whoeverLeads(steps: readonly RecordedStep[], planes: readonly string[]): readonly RecordedStep[] {
  const place = ({ machine }: RecordedStep): number => planes.indexOf(machine ?? '');
  const isTold = (step: RecordedStep): boolean =>
    step.stage === 'Dropping' && step.effect === 'apply-config' && place(step) >= 0;
  const first = steps.findIndex(isTold);
  const told = steps.slice(first, first + planes.length);
  const others = told.slice(0, -1).map(place);
  if (first < 0 || !told.every(isTold) || others.some((each, index) => each < (others[index - 1] ?? 0))) return steps;
  return steps.toSpliced(first, told.length, ...told.toSorted((a, b) => place(a) - place(b)));
}

/** Finds drains and etcd leadership transfers that are not between the cordon and the reboot of their node. */
function misplaced(steps: readonly RecordedStep[], which: string): string[] {
  const found: string[] = [];
  let cordoned: string | undefined;
  for (const step of steps) {
    if (step.effect === 'cordon') cordoned = step.machine;
    else if (step.effect === 'reboot') cordoned = undefined;
    else if (BY_CHANCE.includes(step.effect) && step.effect !== 'update-status' && step.machine !== cordoned)
      found.push(`${which}: ${nameOf(step)} is not between cordon and reboot of ${step.machine}`);
  }
  return found;
}

function beforehandDifferences({ before, beforehand }: Recording, replayed: WatchedRecording): string[] {
  return Object.entries(before ?? {}).flatMap(([name, facts]) => [
    ...movedDifferences(`${name} before the first effect`, beforehand?.[name], replayed.beforehand[name]),
    ...differ(`${name} before the first effect`, facts, replayed.before[name] ?? {}),
  ]);
}

function effectDifferences(recorded: readonly RecordedStep[], replayed: readonly RecordedStep[]): string[] {
  const left = [...replayed];
  const waiting = new Set<string | undefined>();
  return recorded.flatMap((step) => {
    if (step.moved === undefined) return [];
    const index = left.findIndex((each) => each.moved !== undefined && nameOf(each) === nameOf(step));
    // Skip a step that the replay lacks, because `orderDifferences` reports it.
    const [same] = index < 0 ? [] : left.splice(index, 1);
    if (same === undefined) return [];
    const wasWaiting = waiting.delete(step.machine);
    if ([step, same].some(({ became }) => became?.[SHOWN] === NONE)) waiting.add(step.machine);
    const became = differ(`after ${nameOf(step)}`, step.became ?? {}, same.became ?? {}, 'as before');
    const isUnsettled = wasWaiting || waiting.has(step.machine);
    return [
      ...movedDifferences(nameOf(step), step.moved, same.moved),
      ...became.filter((each) => !isUnsettled || !each.includes(`: ${SHOWN}: `)),
    ];
  });
}

function movedDifferences(where: string, recorded: readonly string[] = [], replayed: readonly string[] = []): string[] {
  // If kube-apiserver restarted too, the other static pods restarted for the same reason and not because of a lost
  // Lease.
  const before = recorded.includes('pod:kube-apiserver') ? recorded : withoutLostLeases(recorded, replayed);
  return [
    ...before.filter((name) => !replayed.includes(name)).map((name) => `${where} moved ${name}; not in the replay`),
    ...replayed.filter((name) => !before.includes(name)).map((name) => `${where} moved ${name} in the replay alone`),
  ];
}

function endDifferences(recorded: RecordedEnd, replayed: RecordedEnd): string[] {
  const machines = Object.entries(recorded.machines).flatMap(([name, { facts, ...end }]) => {
    const { facts: others = {}, ...other } = replayed.machines[name] ?? {};
    return [...differ(`${name} at the end`, texts(end), texts(other)), ...differ(`${name} at the end`, facts, others)];
  });
  return [
    ...differ('the end', { stage: recorded.stage }, { stage: replayed.stage }),
    ...differ('the bundle at the end', recorded.bundle, replayed.bundle),
    ...machines,
    ...differ('Kubernetes at the end', recorded.kubernetes, replayed.kubernetes),
  ];
}

function texts(values: object): Facts {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, String(value)]));
}

function differ(where: string, recorded: Facts, replayed: Facts, absent = 'nothing'): string[] {
  return [...new Set([...Object.keys(recorded), ...Object.keys(replayed)])]
    .filter((name) => recorded[name] !== replayed[name])
    .map((name) => `${where}: ${name}: recorded ${recorded[name] ?? absent}, replayed ${replayed[name] ?? absent}`);
}
