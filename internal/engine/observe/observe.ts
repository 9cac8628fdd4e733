import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isAtLeast, isRepair, tracksOf } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { needsOf } from '../../rotation/ca/needs.ts';
import { isKnown, type KnownMachine } from '../../rotation/context.ts';
import { hasDroppedOldCas } from '../../rotation/membership/exclusions.ts';
import { isDispensable, type StrayNode, withValidExclusions } from '../../rotation/membership/participation.ts';
import { mayLackLabel } from '../../rotation/membership/role-labels.ts';
import { blockingStrays, describeStrays } from '../../rotation/membership/strays.ts';
import type { MachineObservation, Needs, Observation } from '../../rotation/observation.ts';
import { blocksNothing } from '../../rotation/queue.ts';
import { reportsEtcdCas } from '../../rotation/reboot/need.ts';
import { isServing } from '../../rotation/restart.ts';
import { keepsData } from '../../rotation/workloads/verdict.ts';
import { readRecordOwner } from '../../store/key-record.ts';
import { withExpiry } from '../expired-cas.ts';
import { authoritiesOf, type Identities } from '../identities.ts';
import { type ListedMachine, listMachines, type MachineList, standIns } from '../machines.ts';
import { changesOf, observeStore, ownersOf } from '../material.ts';
import { clockErrorMs, createOperationTime, type OperationTime } from '../operation-time.ts';
import type { ClusterState, Ports } from '../ports.ts';
import type { Session } from '../session.ts';
import { createSparingReader, type SparingReader } from './absent-workers.ts';
import { withNodeNames } from './endpoint-names.ts';
import { isEtcdClosed, observeEtcdLoaded } from './etcd-loaded.ts';
import { observeEtcdServed } from './etcd-served.ts';
import { createHeartbeats, type Heartbeats } from './heartbeats.ts';
import { observeKubernetes } from './kubernetes.ts';
import { observeMachine, observeNode } from './machine.ts';
import { observeProcesses } from './processes.ts';
import { createReadyTimes, type ReadyTimes } from './ready-times.ts';
import { createRebootRiskReader, type RebootRiskReader } from './reboot-risks.ts';
import { locate, observeRefusals } from './refusals.ts';
import { type ConfigReader, createConfigReader, replacedBy } from './standing.ts';
import { lookForUnlisted, type Members } from './unlisted.ts';
import { noteBoots, type WorkloadMemory } from './workloads.ts';

/** What the engine caches between observations of the cluster. All of it can be read again after a restart. */
export interface Memory {
  machines: readonly ListedMachine[];
  strays: readonly StrayNode[];
  readonly configs: ConfigReader;
  readonly heartbeats: Heartbeats;
  readonly readyTimes: ReadyTimes;
  readonly rebootRisks: RebootRiskReader;
  readonly sparingly: SparingReader;
  readonly time: OperationTime;
  readonly members: Members;
  readonly workloads: WorkloadMemory;
}

/** Creates the empty caches for a new run of the engine. */
export function createMemory(clock: Clock, configs: ConfigReader = createConfigReader()): Memory {
  return {
    machines: [],
    strays: [],
    configs,
    heartbeats: createHeartbeats(clock),
    readyTimes: createReadyTimes(clock),
    rebootRisks: createRebootRiskReader(clock),
    sparingly: createSparingReader(clock),
    time: createOperationTime(clock),
    workloads: {},
    members: { asked: new Map(), listed: new Set() },
  };
}

/** The input for an observation. */
export interface ObserveInput {
  readonly ports: Ports;
  readonly session: Session;
  readonly identities: Identities;
  readonly memory: Memory;
  readonly operation: TalosOperation;
  /** For a plan, the source bundle that the store has no copy of yet. */
  readonly source?: SecretsBundle | undefined;
  /** The endpoints that the user gave in place of the store's. */
  readonly endpoints?: readonly string[] | undefined;
  /** Whether a restart may follow, so that the pods' files are read. */
  readonly mayRestart?: boolean;
  /** During a wait, an observation whose readings of the nodes are reused. No action may follow from the result. */
  readonly earlier?: Observation;
}

/** An immutable observation of the cluster, together with the stored state that it was compared with. */
export interface Observed {
  readonly observation: Observation;
  readonly state: ClusterState;
  readonly machines: readonly ListedMachine[];
  /** The UIDs of the operations whose cordons count as this operation's own. */
  readonly owners: readonly string[];
  /**
   * How far the wall clock was ahead of the operation's own clock when the observation began, in milliseconds. Negative
   * if behind.
   */
  readonly aheadMs: number;
  /** When the observation began, on the operation's own clock. Only reused readings of nodes are older. */
  readonly startedAt: number;
  /** Reads one of the machines once more. */
  readonly lookAgain: (machine: string) => Promise<MachineObservation | undefined>;
  /** Reads only a machine's processes once more. `undefined` if it has rebooted or cannot be read. */
  readonly lookAtProcesses: (machine: KnownMachine) => Promise<MachineObservation | undefined>;
}

/** The nodes on which this observation reads the pods' files. Only a restart that keeps data depends on them. */
export function nodesWithFiles({ mayRestart, operation, memory }: ObserveInput): readonly ListedMachine[] | undefined {
  return mayRestart && keepsData(operation.spec) ? memory.machines : undefined;
}

/** Narrows an observation, which by default covers every node and all that the operation's next step needs. */
export interface Scope {
  readonly role?: ListedMachine['role'];
  readonly needs?: Needs;
}

/** Reads the store, every node over its own APIs, and whatever else the engine needs to choose its next step. */
export async function observe(input: ObserveInput, scope?: Scope): Promise<Observed> {
  const { ports, session, memory, operation, earlier } = input;
  const startedAt = memory.time.now(operation);
  const aheadMs = ports.clock.now() - startedAt;
  const state = await ports.store.readState();
  const preferNew = isAtLeast(operation.status.stage, 'Issuing');
  session.use(await input.identities.talos(state, preferNew));
  const addresses = input.endpoints ?? (await ports.store.endpoints());
  const list = await listMachines(session, memory.machines, addresses);
  memory.machines = list.machines;
  memory.strays = list.strays;
  const now = ports.clock.now();
  const unlistable = list.incomplete && withExpiry(state, operation.status.stage, now, list.incomplete);
  const incomplete = unlistable ?? describeStrays(blockingStrays(operation, list.strays));
  const operations = await ports.store.listOperations();
  const others = operations.filter((each) => isOther(each, operation)).map((each) => each.metadata.name);
  const replaced = replacedBy(operations);
  const store = observeStore(state, { now, operation, otherOperations: others });
  const needs = scope?.needs ?? needsOf({ operation, store });
  const owners = await cordonOwners(ports.store, ownersOf(state, operation), list.machines);
  const unlistedBeside =
    needs.unlisted && earlier === undefined
      ? lookForUnlisted({ session, clock: ports.clock, members: memory.members, machines: list.machines })
      : undefined;
  const { configs, heartbeats } = memory;
  const risks = needs.rebootRisks ? memory.rebootRisks : undefined;
  const allowIndirect = operation.spec.unreachableEndpoints !== 'Hold';
  async function lookAt(machine: ListedMachine): Promise<MachineObservation> {
    const seen = await observeMachine({ session, state, machine, configs, replaced, heartbeats, now, owners, risks });
    if (needs.etcdPorts && reportsEtcdCas(seen) && (await isEtcdClosed(session, seen, allowIndirect)))
      return { ...seen, isEtcdClosed: true };
    const change = needs.etcdLoaded?.includes(machine.name) && changesOf(state).find(({ target }) => target === 'etcd');
    if (change && isKnown(seen) && seen.talos.value.etcdRestart?.isConfirmed && isServing(seen)) {
      const loaded = { session, machine: seen, change, issueLeaf: input.identities.issue, now: ports.clock.now() };
      return { ...seen, etcdLoaded: await observeEtcdLoaded(loaded) };
    }
    if (!needs.etcdServed || machine.role !== 'controlplane') return seen;
    const authorities = authoritiesOf(state, 'etcd');
    return { ...seen, etcdServed: await observeEtcdServed({ session, machine: seen, authorities, allowIndirect }) };
  }
  const inScope = list.machines.filter(({ role }) => role === (scope?.role ?? role));
  const reused = new Map(earlier?.machines.map((each) => [each.name, each]));
  async function read(machine: ListedMachine): Promise<MachineObservation> {
    const known = reused.get(machine.name);
    if (known !== undefined) return { ...known, node: observeNode({ machine, now, owners, heartbeats }) };
    return isDispensable(operation, machine) ? memory.sparingly(machine, () => lookAt(machine)) : lookAt(machine);
  }
  const machines = memory.readyTimes(await Promise.all(inScope.map(read)));
  const suspects = list.machines.filter((each) => !inScope.includes(each) && mayLackLabel(each.name, machines));
  const unlabelled = await Promise.all(suspects.map(lookAt));
  const endpoints = await withNodeNames(
    session,
    await Promise.all(standInsFor(operation, list, addresses).map(lookAt)),
  );
  noteBoots(memory.workloads, machines);
  const ready = machines.filter((machine) => machine.apiServer?.known === true && machine.apiServer.value.ready);
  const kubernetes = await observeKubernetes({
    session,
    ask: [...ready, ...machines.filter((machine) => machine.role === 'controlplane' && !ready.includes(machine))],
    machines: machines.map(({ name }) => name),
    needs,
    operation: withValidExclusions(operation, list.machines),
    aheadMs: Math.max(0, ports.clock.now() - memory.time.now(operation)),
    now: memory.time.now(operation),
    workloads: memory.workloads,
    withFiles: nodesWithFiles(input),
    earlier: earlier?.kubernetes,
    awaitsServingCertificate: machines.some(({ talos }) => talos.known && talos.value.lacksServingCertificate),
    rootCa: store.material?.kubernetes,
    talosCas: changesOf(state)
      .filter((change) => change.target === 'talos')
      .flatMap((change) => [change.old.certificate, change.new.certificate]),
  });
  const { leftOutNodes = [] } = operation.status.caRotation;
  const probed = machines.filter(
    (each) => !isDispensable(operation, each) || (hasDroppedOldCas(each) && !leftOutNodes.includes(each.name)),
  );
  const refusals =
    needs.refusals && isSettled(operation, needs)
      ? await observeRefusals({
          connections: session.connections,
          clock: ports.clock,
          state,
          machines: probed.map(locate),
          reported: allowIndirect ? probed : [],
          issueLeaf: input.identities.issue,
        })
      : undefined;
  const unlisted = (await unlistedBeside?.(machines)) ?? earlier?.unlisted;
  const observation: Observation = {
    now: memory.time.now(operation),
    aheadMs: ports.clock.now() - memory.time.now(operation),
    watchedSince: memory.time.since(operation),
    clockErrorMs: clockErrorMs(operation, machines),
    operation,
    store,
    machines,
    kubernetes,
    ...(incomplete === undefined ? {} : { machinesIncomplete: incomplete }),
    ...(list.clocksDiffer && { clocksDiffer: true }),
    ...(list.timedOut && { listTimedOut: true }),
    ...(list.strays.length > 0 && { strayNodes: list.strays }),
    ...(endpoints.length > 0 && { endpoints }),
    ...(unlabelled.length > 0 && { unlabelled }),
    ...(unlisted === undefined ? {} : { unlisted }),
    ...(refusals === undefined ? {} : { refusals }),
  };
  return {
    ...{ observation, state, machines: list.machines, owners, aheadMs, startedAt },
    lookAgain: async (name) => {
      const machine = list.machines.find((each) => each.name === name);
      return machine === undefined ? undefined : lookAt(machine);
    },
    lookAtProcesses: (machine) => observeProcesses(session, machine, ports.clock.now()),
  };
}

/** The endpoints to read if no Node is known. A repair reads them itself, and so does the status, which observes Done. */
function standInsFor(
  { spec, status }: TalosOperation,
  list: MachineList,
  addresses: readonly string[],
): ListedMachine[] {
  const isUnlisted = list.incomplete !== undefined && list.machines.length === 0;
  return isUnlisted && !isRepair(spec) && status.stage !== 'Done' ? standIns(addresses) : [];
}

/**
 * Whether the API servers have settled enough to probe with the old credentials. The probes come last, because they add
 * about twenty handshakes to each observation.
 */
function isSettled({ status }: TalosOperation, needs: { readonly authentication: boolean }): boolean {
  return (
    !needs.authentication ||
    status.conditions.some((each) => each.type === 'AuthenticationReset' && each.status === 'True')
  );
}

function isOther(each: TalosOperation, operation: TalosOperation): boolean {
  // Ignore an operation that has not passed its preflight. It has changed no node, and must pass before it changes one.
  if (blocksNothing(each) || (tracksOf(each.spec).join() === 'keys' && each.status.stage === 'Pending')) return false;
  return (
    each.metadata.uid !== operation.metadata.uid && each.status.phase !== 'Completed' && each.status.phase !== 'Pending'
  );
}

/**
 * Extends `owners`, the UIDs of the operations whose cordons may be removed, with the earlier operation whose join or
 * key rotation record the current one took over.
 */
async function cordonOwners(
  store: ObserveInput['ports']['store'],
  owners: readonly string[],
  machines: readonly ListedMachine[],
): Promise<readonly string[]> {
  const isForeign = machines.some(({ node }) => node?.cordonedBy !== undefined && !owners.includes(node.cordonedBy));
  const earlier = isForeign ? await readRecordOwner(store) : undefined;
  return earlier === undefined ? owners : [...owners, earlier];
}
