import type { CaTarget, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import { listNodes } from '../../pkg/kube/index.ts';
import { readMachineConfig } from '../../pkg/machineconfig/index.ts';
import type { Certificate } from '../../pkg/pki/index.ts';
import { addressOfEndpoint, isTalosError } from '../../pkg/talos/index.ts';
import type { OnActivity } from '../engine/activity.ts';
import { expiredCas, expiryText, replacingWords } from '../engine/expired-cas.ts';
import {
  type Connections,
  createIdentities,
  createMemory,
  createSession,
  type EngineStore,
  kubeletsSignedBy,
  type ListedMachine,
  type Located,
  listMachines,
  type MachineRef,
  NO_ENDPOINTS,
  type Session,
  type UnreachableEndpoint,
  unreachableEndpoints,
} from '../engine/index.ts';
import { observeOperation } from '../engine/tracks.ts';
import type { StrayNode } from '../rotation/membership/participation.ts';
import { ROLE_LABEL } from '../rotation/membership/role-labels.ts';
import { describeStrays } from '../rotation/membership/strays.ts';
import type { Observation } from '../rotation/observation.ts';
import type { ClusterStore } from '../store/index.ts';
import { missingEndpointsAdvice, movedEndpointsAdvice } from './endpoint-advice.ts';
import { OperationError } from './error.ts';
import type { KubeconfigText } from './handoff/kubeconfig-text.ts';

/** Read-only access to a cluster without the engine, for the plan, the status and the hand-off. */
export interface ClusterView extends Disposable {
  readonly session: Session;
  /** The endpoints that the user gave in place of the store's. */
  readonly givenEndpoints?: readonly string[] | undefined;
  /** The control planes as Kubernetes lists them now. Errors: those of the call that failed last. */
  controlPlanes(): Promise<readonly ListedMachine[]>;
  machines(): Promise<readonly ListedMachine[]>;
  /** The Node objects in the latest listing that are not backed by a Talos machine of their own. */
  strays(): readonly StrayNode[];
  /** The name in the configuration of the first control plane that answers. */
  clusterName(): Promise<string>;
  identity(): Promise<ClusterIdentity>;
  /** The Talos CA in the bundle. */
  talosCa(): Promise<Certificate>;
  /** An admin kubeconfig, issued by the first of these control planes that answers. */
  issueKubeconfig(planes: readonly MachineRef[]): Promise<KubeconfigText>;
  /** The endpoints at which this host could not test the old credentials, with the reasons. Used by the plan. */
  unreachableEndpoints(
    machines: readonly Located[],
    targets: readonly CaTarget[],
  ): Promise<readonly UnreachableEndpoint[]>;
  /** The nodes, among these, whose kubelet serves a certificate from the bundle's Kubernetes CA. Used by the plan. */
  kubeletsOfCa(machines: readonly Pick<ListedMachine, 'name' | 'address'>[]): Promise<readonly string[]>;
  /** The observation that the engine would use to reconcile this operation. The operation need not be stored. */
  observe(operation: TalosOperation, source?: SecretsBundle): Promise<Observation>;
}

/** What a use case needs to inspect a live cluster. */
export interface ClusterContext {
  readonly store: ClusterStore;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly onActivity?: OnActivity | undefined;
}

/** How a cluster identifies itself in its machine configuration. */
export interface ClusterIdentity {
  readonly name: string;
  /** The URL of the Kubernetes API. */
  readonly endpoint: string | undefined;
}

/** What a view is made from. */
export interface ViewOptions {
  readonly store: EngineStore;
  readonly connections: Connections;
  readonly clock: Clock;
  /** Options for read-only access to a cluster. */
  readonly endpoints?: readonly string[] | undefined;
  /** Archived bundles, whose Talos CAs a repair also tries. */
  readonly retired?: readonly SecretsBundle[] | undefined;
}

/** The maximum attempts to list the nodes when an API server fails and then recovers immediately. */
const LISTINGS = 3;

/** Creates read-only access to a cluster. No connection is opened until it is first used. */
export function createClusterView({ store, connections, clock, endpoints: given, retired }: ViewOptions): ClusterView {
  const ports = { store, connections, clock, ...(retired && { retired }) };
  const session = createSession(ports);
  const identities = createIdentities(clock);
  const memory = createMemory(ports.clock);

  async function machines(): Promise<readonly ListedMachine[]> {
    session.use(await identities.talos(await store.readState(), false));
    const endpoints = given?.map(addressOfEndpoint) ?? (await store.endpoints());
    const [address] = endpoints;
    if (address === undefined) throw new OperationError('directory', NO_ENDPOINTS, missingEndpointsAdvice(store));
    for (let attempt = 1; ; attempt += 1) {
      const list = await listMachines(session, memory.machines, endpoints);
      memory.machines = list.machines;
      memory.strays = list.strays;
      if (list.machines.length > 0) return list.machines;
      await refuseExpired();
      // Repeat the call to get the original error, because callers use its kind to decide whether to wait.
      await session.anyKube([{ name: address, address }], (client) => listNodes(client)).catch(withEndpointAdvice);
      // The repeated call succeeded, so the API server has recovered. List again, unless this was the last attempt.
      if (attempt === LISTINGS)
        throw new OperationError(
          'unreachable',
          list.incomplete ?? describeStrays(list.strays) ?? 'Kubernetes lists no Node',
        );
    }
  }

  /** If no Node was ever listed, the calls went to the endpoints. The error keeps its kind, because callers retry by it. */
  function withEndpointAdvice(error: unknown): never {
    const isStored = given === undefined && session.network.nodes.size === 0 && isTalosError(error, 'unreachable');
    throw isStored ? Object.assign(error, { endpointAdvice: movedEndpointsAdvice(store) }) : error;
  }

  async function refuseExpired(): Promise<void> {
    const state = await store.readState();
    const expired = expiredCas(state, clock.now());
    if (expired.length === 0) return;
    const advice = `To replace it, run: ichor ${replacingWords(expired)}`;
    throw new OperationError('unreachable', `the Kubernetes API is down: ${expiryText(state, expired)}`, advice);
  }

  async function controlPlanes(): Promise<readonly ListedMachine[]> {
    return (await machines()).filter((machine) => machine.role === 'controlplane');
  }

  async function identity(): Promise<ClusterIdentity> {
    const all = await machines();
    const planes = all.filter(({ role }) => role === 'controlplane');
    // If no Node has the label, the status and the plan must get far enough to name the nodes that lack it.
    const config = await firstAnswer(planes.length > 0 ? planes : all, (machine) =>
      session.talos(machine, async (client) => (await client.configuration('active')).config.expose()),
    ).catch(withEndpointAdvice);
    const { clusterName, endpoint } = readMachineConfig(config, 'the configuration of a control plane');
    return { name: clusterName ?? 'cluster', endpoint };
  }

  return {
    session,
    givenEndpoints: given,
    machines,
    strays: () => memory.strays,
    controlPlanes,
    identity,
    clusterName: async () => (await identity()).name,
    talosCa: async () => (await store.readState()).bundle.talos.certificate,
    issueKubeconfig: (planes) =>
      firstAnswer(planes, (machine) => session.talos(machine, (client) => client.kubeconfig())).catch(
        withEndpointAdvice,
      ),
    unreachableEndpoints: (machines, targets) =>
      unreachableEndpoints({ connections: session.connections, machines, targets }),
    async kubeletsOfCa(machines) {
      const { bundle } = await store.readState();
      return kubeletsSignedBy(bundle.kubernetes.certificate, { connections: session.connections, machines });
    },
    async observe(operation, source) {
      const endpoints = given?.map(addressOfEndpoint);
      return (await observeOperation({ ports, session, identities, memory, operation, source, endpoints })).observation;
    },
    [Symbol.dispose]: () => session.close(),
  };
}

/** Tries each node in turn. If all fail, it throws the last error. */
export async function firstAnswer<Machine, T>(
  machines: readonly Machine[],
  ask: (machine: Machine) => Promise<T>,
): Promise<T> {
  let last: unknown = new OperationError(
    'unreachable',
    `no control plane was found: no Node has the label ${ROLE_LABEL}`,
    `Add it to each control plane: kubectl label node NAME ${ROLE_LABEL}=`,
  );
  for (const machine of machines) {
    try {
      return await ask(machine);
    } catch (error) {
      last = error;
    }
  }
  throw last;
}
