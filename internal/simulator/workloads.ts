import type { EmptyDir } from './empty-dirs.ts';
import type { SimMachine } from './machine.ts';
import { draw } from './timing.ts';
import type { World } from './world.ts';

/** A pod that is not a static pod. */
export interface SimPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly app: string;
  readonly owner: 'Deployment' | 'DaemonSet';
  /** The node that the pod runs on. Undefined while the pod is unscheduled. */
  node: string | undefined;
  startedAt: number;
  /**
   * The `restartedAt` annotation of the template that the pod was created from. A rollout finds outdated pods by this
   * value instead of by their age.
   */
  readonly template?: number | undefined;
  /** Its annotations, once a client has changed them. */
  annotations?: Readonly<Record<string, string>> | undefined;
  readonly emptyDirs?: readonly EmptyDir[] | undefined;
  /** How often its container has started again in this pod, and when it last did. */
  restart?: { readonly count: number; readonly at: number } | undefined;
  /** What the kubelet last wrote to its `ca.crt`. */
  ca?: string | undefined;
  /** When the kubelet will replace an outdated `ca.crt` by itself. */
  syncsAt?: number | undefined;
  leaving: boolean;
  /** When the pod started terminating, in milliseconds since the epoch. */
  leavingAt?: number;
  /** When the pod entered a crash loop. */
  failedAt?: number;
}

/** The metadata of a Deployment's PodDisruptionBudget, which exists while `minAvailable` is set. */
export interface BudgetState {
  readonly name: string;
  readonly uid: string;
  readonly generation: number;
  /** When the budget was created, in milliseconds since the epoch. Undefined if it was created with the cluster. */
  readonly createdAt: number | undefined;
}

/** A simulated Deployment and its PodDisruptionBudget. */
export interface SimDeployment {
  readonly namespace: string;
  readonly name: string;
  readonly replicas: number;
  /** Pods that must stay up; undefined without a budget. */
  minAvailable: number | undefined;
  budget: BudgetState;
  /** Whether the Deployment's pods exit once no API server accepts the token that they started with. */
  exitsOn401?: boolean;
  /** Whether the Deployment's pods need a host port. Each node then fits only one, and any extra pods stay Pending. */
  hostPort?: boolean;
  /** The emptyDirs of each new pod. */
  readonly emptyDirs?: readonly EmptyDir[];
  annotations?: Readonly<Record<string, string>> | undefined;
  readonly on: 'controlplane' | 'worker' | 'any';
  generation: number;
  restartedAt: number | undefined;
}

/** The simulated pods and their controllers. */
export interface Workloads {
  readonly pods: SimPod[];
  /** The pods of Deployments that ended with their node. They stay until someone deletes them. */
  readonly finished: Set<SimPod>;
  readonly deployments: SimDeployment[];
  /** When the DaemonSet was last asked for a new rollout. */
  daemonsRestartedAt: number | undefined;
  daemonsGeneration: number;
  /** How often the mirror pod of that name was deleted. */
  readonly mirrors: Map<string, number>;
  begin(world: World): void;
  /** Adds a Deployment without a budget, whose pods have run for a day. By default it has one, in `default`. */
  add(world: World, deployment: Pick<SimDeployment, 'name'> & Partial<SimDeployment>): SimDeployment;
  /** Replaces missing pods and advances rollouts. */
  control(world: World): void;
  /** The budget that blocks the pod's eviction, or undefined if it can be evicted. */
  held(world: World, pod: SimPod): HeldEviction | undefined;
  /** Ends a pod that may be evicted, within its grace period. */
  evict(world: World, pod: SimPod): void;
  /** Deletes a pod regardless of its budget. A forced deletion skips the grace period. */
  delete(world: World, pod: SimPod, options: { readonly force: boolean }): void;
  /** Ends every pod of a node, as its kubelet does in a graceful shutdown. Their controllers must create others. */
  shutDown(world: World, node: string): void;
  /** How many pods of a Deployment are healthy. */
  healthy(world: World, deployment: SimDeployment): number;
  /** How many more pods of a Deployment its budget allows to be evicted. */
  allowed(world: World, deployment: SimDeployment): number;
  /** Whether a pod counts as healthy now. */
  isHealthy(world: World, pod: SimPod): boolean;
}

/** An eviction that a budget does not allow, and the budget's numbers. */
export interface HeldEviction {
  readonly held: string;
  readonly healthy: number;
  readonly wanted: number;
}

/**
 * Whether a budget lets a running pod be evicted. An unready pod needs no spare replica, but only if the budget is met
 * and demands at least one pod. So `maxUnavailable: 1` holds the only replica while it is unready.
 */
export function budgetAllows({ healthy, wanted }: Omit<HeldEviction, 'held'>, isReady: boolean): boolean {
  return healthy > wanted || (!isReady && healthy === wanted && wanted > 0);
}

const DAY_MS = 86_400_000;

/** How long a new pod takes to become ready, before `timing.pace` scales it. */
const POD_READY_MS = 3_000;

const bornBudget = (name: string): BudgetState => ({
  name,
  uid: `budget-${name}`,
  generation: 1,
  createdAt: undefined,
});

/** Creates the default workloads: CoreDNS on the control planes, a web server on any node, and a DaemonSet. */
export function createWorkloads(): Workloads {
  let made = 0;
  let daemons = 0;

  function freeNodes(world: World, deployment: SimDeployment): SimMachine[] {
    const isTaken = ({ name }: SimMachine): boolean =>
      deployment.hostPort === true && workloads.pods.some(({ app, node }) => app === deployment.name && node === name);
    return world.machines().filter((machine) => fitsOn(machine, deployment) && !isTaken(machine));
  }

  function controlDeployment(world: World, deployment: SimDeployment, pods: readonly SimPod[]): void {
    for (const pod of pods.filter((each) => each.node === undefined)) remove(pod);
    failWithoutToken(world, deployment, pods);
    const placed = pods.filter((pod) => pod.node !== undefined);
    if (placed.length < deployment.replicas) place(world, deployment);
    else if (deployment.restartedAt !== undefined) {
      const old = placed.find((pod) => pod.template !== deployment.restartedAt);
      if (old !== undefined && placed.every((pod) => workloads.isHealthy(world, pod))) leave(world, old);
    }
  }

  /** Reconciles a Deployment whose pods need a host port. Its rollout stalls while no node has that port free. */
  function controlWithHostPort(world: World, deployment: SimDeployment, pods: readonly SimPod[]): void {
    const [free] = freeNodes(world, deployment);
    const pending = pods.find(({ node }) => node === undefined);
    const old = pods.find(({ template }) => template !== deployment.restartedAt);
    if (pending !== undefined && free !== undefined)
      Object.assign(pending, { node: free.name, startedAt: world.clock.now() });
    else if (pods.length < deployment.replicas) place(world, deployment);
    else if (free !== undefined && old !== undefined && pods.every((pod) => workloads.isHealthy(world, pod)))
      leave(world, old);
  }

  function place(world: World, deployment: SimDeployment): void {
    made += 1;
    const fits = freeNodes(world, deployment);
    const count = (machine: SimMachine): number =>
      workloads.pods.filter((pod) => pod.node === machine.name && pod.app === deployment.name).length;
    const [target] = [...fits].sort((a, b) => count(a) - count(b));
    workloads.pods.push({
      namespace: deployment.namespace,
      name: `${deployment.name}-${made}`,
      uid: `pod-${made}`,
      app: deployment.name,
      owner: 'Deployment',
      node: target?.name,
      template: deployment.restartedAt,
      emptyDirs: deployment.emptyDirs,
      startedAt: world.clock.now(),
      leaving: false,
    });
  }

  /** Advances the DaemonSet's rollout by replacing one outdated pod on the same node. */
  function restartDaemon(world: World): void {
    const template = workloads.daemonsRestartedAt;
    const old = workloads.pods.find((pod) => pod.owner === 'DaemonSet' && pod.template !== template);
    if (old === undefined || world.find(old.node ?? '')?.isUp !== true) return;
    made += 1;
    remove(old);
    const { namespace, app, owner, node } = old;
    workloads.pods.push({
      ...{ namespace, app, owner, node, template },
      leaving: false,
      name: `kube-proxy-${made}`,
      uid: `pod-${made}`,
      startedAt: world.clock.now(),
    });
  }

  function remove(pod: SimPod): void {
    const index = workloads.pods.indexOf(pod);
    if (index >= 0) workloads.pods.splice(index, 1);
  }

  function leave(world: World, pod: SimPod): void {
    pod.leaving = true;
    pod.leavingAt = world.clock.now();
    const grace = draw(world.random(`${pod.uid}/${pod.node}`), world.timing.eviction);
    world.clock.schedule(grace, () => end(world, pod));
  }

  /** Removes a pod. A DaemonSet pod is recreated on its node here, and `control` replaces other pods. */
  function end(world: World, pod: SimPod): void {
    if (!workloads.pods.includes(pod)) return;
    remove(pod);
    if (pod.owner !== 'DaemonSet' || world.find(pod.node ?? '') === undefined) return;
    daemons += 1;
    const { namespace, app, owner, node } = pod;
    const name = `${app}-again-${daemons}`;
    workloads.pods.push({
      namespace,
      name,
      uid: `pod-${name}`,
      app,
      owner,
      node,
      template: workloads.daemonsRestartedAt,
      startedAt: world.clock.now(),
      leaving: false,
    });
  }

  const workloads: Workloads = {
    pods: [],
    finished: new Set(),
    deployments: [
      {
        namespace: 'kube-system',
        name: 'coredns',
        replicas: 2,
        minAvailable: undefined,
        budget: bornBudget('coredns'),
        on: 'controlplane',
        generation: 1,
        restartedAt: undefined,
      },
      {
        namespace: 'default',
        name: 'web',
        replicas: 2,
        minAvailable: 1,
        budget: bornBudget('web'),
        on: 'any',
        generation: 1,
        restartedAt: undefined,
      },
    ],
    daemonsRestartedAt: undefined,
    daemonsGeneration: 1,
    mirrors: new Map(),
    begin(world) {
      // Remove the disruption budgets in a single-node cluster, where they would block every drain forever.
      if (world.machines().length === 1) for (const each of workloads.deployments) each.minAvailable = undefined;
      for (const deployment of workloads.deployments) {
        for (let index = 0; index < deployment.replicas; index += 1) place(world, deployment);
      }
      for (const machine of world.machines()) {
        made += 1;
        const common = { namespace: 'kube-system', app: 'kube-proxy', owner: 'DaemonSet', leaving: false } as const;
        workloads.pods.push({
          ...common,
          name: `kube-proxy-${made}`,
          uid: `pod-${made}`,
          node: machine.name,
          startedAt: world.clock.now(),
        });
      }
      for (const pod of workloads.pods) pod.startedAt -= DAY_MS;
    },
    add(world, given) {
      const deployment: SimDeployment = {
        ...{ namespace: 'default', replicas: 1, minAvailable: undefined, budget: bornBudget(given.name), on: 'any' },
        ...{ generation: 1, restartedAt: undefined, ...given },
      };
      workloads.deployments.push(deployment);
      for (let index = 0; index < deployment.replicas; index += 1) place(world, deployment);
      for (const pod of workloads.pods.filter(({ app }) => app === deployment.name)) pod.startedAt -= DAY_MS;
      return deployment;
    },
    control(world) {
      for (const pod of workloads.pods.filter(({ node }) => node !== undefined && world.find(node) === undefined))
        remove(pod);
      restartDaemon(world);
      for (const deployment of workloads.deployments) {
        const pods = workloads.pods.filter((pod) => pod.app === deployment.name && !pod.leaving);
        (deployment.hostPort ? controlWithHostPort : controlDeployment)(world, deployment, pods);
      }
    },
    held(world, pod) {
      const deployment = workloads.deployments.find((each) => each.name === pod.app);
      if (deployment?.minAvailable === undefined || pod.leaving || pod.node === undefined) return undefined;
      const [healthy, wanted] = [workloads.healthy(world, deployment), deployment.minAvailable];
      if (budgetAllows({ healthy, wanted }, workloads.isHealthy(world, pod))) return undefined;
      return { held: deployment.budget.name, healthy, wanted };
    },
    evict(world, pod) {
      if (!pod.leaving) leave(world, pod);
    },
    delete(world, pod, { force }) {
      if (force) end(world, pod);
      else if (!pod.leaving) leave(world, pod);
    },
    shutDown(world, node) {
      for (const pod of workloads.pods.filter((each) => each.node === node)) {
        if (pod.owner === 'Deployment' && !pod.leaving) workloads.finished.add(pod);
        end(world, pod);
      }
    },
    healthy: (world, deployment) =>
      workloads.pods.filter((pod) => pod.app === deployment.name && workloads.isHealthy(world, pod)).length,
    allowed(world, deployment) {
      if (deployment.minAvailable === undefined) return Number.POSITIVE_INFINITY;
      return Math.max(0, workloads.healthy(world, deployment) - deployment.minAvailable);
    },
    isHealthy(world, pod) {
      const machine = world.find(pod.node ?? '');
      return (
        !pod.leaving &&
        pod.failedAt === undefined &&
        machine?.isUp === true &&
        machine.kubelet.isRunning &&
        world.clock.now() - (pod.restart?.at ?? pod.startedAt) >= POD_READY_MS * world.timing.pace
      );
    },
  };
  return workloads;
}

/** The service-account key that signed each pod's token. The kubelet's renewal, after 48 minutes, is not modelled. */
const signers = new WeakMap<SimPod, string | undefined>();

function failWithoutToken(world: World, { exitsOn401 }: SimDeployment, pods: readonly SimPod[]): void {
  if (!exitsOn401) return;
  const keys = world.planes().flatMap(({ plane }) => plane?.apiServer.tokenKeys ?? []);
  for (const pod of pods) {
    if (!signers.has(pod)) signers.set(pod, keys[0]?.issuer);
    const signer = signers.get(pod);
    if (!keys.some(({ issuer, accepted }) => [issuer, ...accepted].some((key) => key === signer)))
      pod.failedAt ??= world.clock.now();
  }
}

function fitsOn(machine: SimMachine, deployment: SimDeployment): boolean {
  const isRole = deployment.on === 'any' || machine.role === deployment.on;
  return isRole && machine.node !== undefined && machine.node.ready === 'True' && !machine.node.unschedulable;
}
