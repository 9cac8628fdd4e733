import type { EmptyDir, Mint, Random, SimMachine, World } from '../../../../internal/simulator/index.ts';
import type { AuditLog } from './audit-log.ts';

export const NAMESPACE = 'apps';

export const PINNED_NODE = 'cp1';

/** With the value `true`, its owner gives up a pod's data. */
export const SAFE_TO_EVICT = 'cluster-autoscaler.kubernetes.io/safe-to-evict';

export type Reread = 'quickly' | 'slowly' | 'never';

/** One API client. The clients of a container share its user agent, except one that calls only at the `start`. */
export interface ClientSpec {
  readonly calls: 'watch' | 'poll' | 'demand' | 'start';
  /** The seconds between two polls or two calls of a burst. A watch lasts between once and twice as long. */
  readonly every: number;
  readonly token: Reread;
  readonly ca: Reread;
  /** Whether it reads a copy of both files that the init container made. It needs `initSeconds`, and never rereads. */
  readonly usesCopy?: boolean;
  /** Whether only the pod that leads runs it. */
  readonly leads?: boolean;
  /** When its work is done, in seconds from the end of the applications' history. It then stops for good. */
  readonly endsAt?: number;
}

export interface AppSpec {
  readonly name: string;
  /** A Database is a custom resource whose operator creates the pods. Nothing recreates a Pod. */
  readonly kind: 'Deployment' | 'StatefulSet' | 'DaemonSet' | 'Database' | 'Pod';
  /** Ignored for a DaemonSet. */
  readonly replicas: number;
  readonly startSeconds: number;
  /** How much of that an init container takes. */
  readonly initSeconds?: number;
  /** Whether the init container mounts every emptyDir, and not only those that it fills. */
  readonly initMountsAll?: boolean;
  /** Whether its first pods survived a power cut some hours ago, after which their init container ran again. */
  readonly hadPowerCut?: boolean;
  /**
   * Gives each slot, or a Deployment's only pod, a ReadWriteOnce volume that any node can attach. It leaves a node this
   * long after its pod, and only while that node is up.
   */
  readonly detachSeconds?: number;
  /** The clients of each container. */
  readonly containers: readonly (readonly ClientSpec[])[];
  /** How many of those containers, counted from the last, are init containers with `restartPolicy: Always`. */
  readonly sidecars?: number;
  /** The name of an emptyDir that each pod mounts, in place of any claim. `db` holds a database, and `cache` nothing. */
  readonly emptyDir?: 'db' | 'cache';
  /** Any other emptyDirs, which also take the place of a claim. An `init-file` needs `initSeconds`. */
  readonly emptyDirs?: readonly EmptyDir[];
  /** Whether each pod mounts a claim, and how, even beside an emptyDir. */
  readonly claim?: 'writable' | 'read-only';
  /** Whether each pod also mounts the ConfigMap `kube-root-ca.crt`, as a volume of its own. */
  readonly mountsRootCa?: boolean;
  readonly hasRole?: boolean;
  /** Whether a DaemonSet mounts the kubelet's directory of CSI plugins. */
  readonly isCsiPlugin?: boolean;
  /** Whether its pods have Vault's label. */
  readonly isVault?: boolean;
  readonly onControlPlanes?: boolean;
  /**
   * - `apart`: at most one pod on a node.
   * - `local`: each pod is bound to the disk of its first node.
   * - `pinned`: a node selector names the first control plane.
   * - `large`: it requests more memory than an ordinary node has, and the first control plane has plenty.
   */
  readonly placement?: 'apart' | 'local' | 'pinned' | 'large';
  /** What each pod requests, in GiB. A DaemonSet must request nothing. */
  readonly memory?: number;
  /** A pod that finds no room preempts pods of a lower priority. The default is 0. */
  readonly priority?: number;
  /** The nodes of its first pods, where chance might leave no room for a later application. */
  readonly startsOn?: readonly string[];
  /**
   * How many seconds a pod needs to stop. The kubelet kills it at the end of its grace period.
   * - `hangs`: it cannot be killed, as with a dead NFS mount, and stays until its node reboots.
   * - `finalizer`: it stops at once, but its object stays for `heldSeconds`, or for good.
   */
  readonly stop?: number | 'hangs' | 'finalizer';
  readonly heldSeconds?: number;
  readonly graceSeconds?: number;
  /** An admission webhook refuses its evictions with this code. Its operator may then move the pod, as KubeVirt does. */
  readonly webhook?: { readonly code: 400 | 403 | 429; readonly movesInSeconds?: number };
  /** Whether a StatefulSet's `podManagementPolicy` is `Parallel`, in place of the default `OrderedReady`. */
  readonly isParallel?: boolean;
  /** An earlier application, which must have a ready pod for a pod of this one to finish its start. */
  readonly needs?: string;
  /** Only shown in its spec. The world's own rollouts do not wait for it. */
  readonly minReadySeconds?: number;
  readonly strategy?: 'Recreate' | 'OnDelete';
  readonly budget?: { readonly minAvailable?: number; readonly maxUnavailable?: number };
  /** `leader`: only one pod is ready. `api`: a pod is unready while the API refuses its first container. */
  readonly readiness?: 'leader' | 'api';
  /**
   * - `young`: its pods started within the audit log.
   * - `failed-pod`: an earlier shutdown of a node left a pod behind.
   * - `held-pods`: beside each pod of a Deployment, its finalizer still holds the one that it replaced.
   * - `sick-replica`: one pod has been unready for hours.
   * - `crash-loop`: one slot, or every pod of a Deployment, keeps crashing. It has no probe, so it is ready in between.
   */
  readonly past?: 'young' | 'failed-pod' | 'held-pods' | 'sick-replica' | 'crash-loop';
}

export interface Token {
  readonly id: string;
  readonly signer: string | undefined;
  readonly issuedAt: number;
}

/** What the kubelet has projected into a pod. */
export interface Files {
  token: Token;
  ca: string;
  /** Both, as they were when the init container last ran. */
  readonly copy: { readonly token: Token; readonly ca: string };
  syncedAt: number;
  /** The pod's annotations at that sync. The kubelet syncs a pod as soon as it sees a change. */
  annotations: Pod['annotations'];
  /** The kubelet process that requested the token. */
  kubelet: number | undefined;
}

export interface Client {
  readonly spec: ClientSpec;
  readonly container: number;
  readonly token: { value: Token; readAt: number };
  readonly ca: { value: string; readAt: number };
  /** When its requests were accepted. */
  readonly accepted: number[];
  dueAt: number;
  burstEndsAt: number;
  failures: number;
  connection?: { readonly node: string; readonly instance: number };
  endWatch?: () => void;
  /** Since when no API server would accept it. */
  lostAt?: number;
  /** Whether its last accepted request had a token that was past its nominal lifetime. */
  isStale?: boolean;
}

/** The containers of a pod, from its start to its end. */
export interface Run {
  /** When the containers last started. */
  startedAt: number;
  readonly boot: number;
  readonly files: Files;
  /** The clients that still have work to do. */
  clients: Client[];
  /** Whether it has finished its start. */
  isWarm: boolean;
  /** When the containers last ran, if they have crashed. */
  crash?: { readonly startedAt: number; readonly at: number };
  /** Set while the kubelet waits to start them again. */
  restartsAt?: number;
}

/** A container that was stopped through Talos. Its pod stays, with its volumes. */
export interface Stop {
  readonly container: number;
  readonly startedAt: number;
  readonly at: number;
  /** When a running kubelet will start it again. */
  readonly dueAt: number;
  /** Whether the pod's status shows it. */
  isNoticed?: boolean;
  restartedAt?: number;
}

export interface Pod {
  readonly app: App;
  readonly name: string;
  readonly uid: string;
  /** The ordinal, or the node of a DaemonSet's pod. A Deployment's pods have none. */
  readonly slot: string | undefined;
  readonly revision: number;
  readonly createdAt: number;
  annotations: Readonly<Record<string, string>>;
  node?: string;
  /** The node that the scheduler tries first, and keeps room on. */
  nominated?: string;
  /** The scheduler's message, while no node takes it. */
  whyPending?: string;
  isPreempted?: boolean;
  isEvicted?: boolean;
  /** When its kubelet first saw it. */
  admittedAt?: number;
  /** When its init container started. */
  initAt?: number;
  /** Set after a power cut: how often the init container has had to run again, and when it last started and ended. */
  rerun?: { readonly count: number; at?: number; endedAt?: number };
  /** When its kubelet first started its other containers. Until then its phase is Pending. */
  startedAt?: number;
  run?: Run;
  /** How often all its containers have started again together. */
  restarts: number;
  readonly stops: Stop[];
  isReady: boolean;
  readyChangedAt: number;
  /** Whether it stays unready, or keeps crashing, until its owner fixes it. */
  isBroken: boolean;
  deletedAt?: number;
  /** When the containers of a deleted pod have stopped, or will. */
  stopsAt?: number;
  /** When the finalizer that holds it will be removed. */
  freedAt?: number;
  /** When its operator will move it, after an eviction that the webhook refused. */
  movesAt?: number;
  /** Since when Kubernetes has known that its node is unreachable. */
  strandedAt?: number;
  /** How it ended, if its object outlives it. */
  end?: { readonly phase: 'Succeeded' | 'Failed'; readonly at: number };
}

export interface App {
  readonly spec: AppSpec;
  readonly random: Random;
  pods: Pod[];
  /** The pods that have ended, and that nobody has deleted. */
  finished: Pod[];
  readonly needed: App | undefined;
  replicas: number;
  budget: AppSpec['budget'];
  webhook: AppSpec['webhook'];
  annotations: Readonly<Record<string, string>>;
  /** The annotations of each pod template, oldest first, and the size of its ReplicaSet. */
  readonly revisions: { readonly annotations: Readonly<Record<string, string>>; size: number }[];
  /** The node of each slot's local disk. */
  readonly disks: Map<string | undefined, string>;
  /** Where each slot's volume is attached, and for how long it could have left. */
  readonly attachments: Map<string | undefined, { readonly node: string; unusedSeconds: number; isStranded?: boolean }>;
  /** Whether a new pod in this slot is broken. */
  breaks: (slot: string | undefined) => boolean;
  /** Set while the quota refuses a pod that its controller needs. */
  overQuota?: { readonly revision: number; readonly message: string; readonly since: number };
  leader?: Pod;
  isDeleted?: boolean;
  created: number;
}

export type StopCause =
  'eviction' | 'deletion' | 'rollout' | 'reboot' | 'owner' | 'power loss' | 'preemption' | 'restart in place';

export interface RoomSpec {
  /** How many GiB the applications' namespace may request. */
  quota?: number;
  /** Whether the cluster gains a worker two minutes after a pod finds no node. */
  autoscales?: boolean;
}

export interface Room extends RoomSpec {
  /** The allocatable GiB of an ordinary node. */
  nodeMemory: number;
  readonly hasLargeNode: boolean;
}

/** A simulated cluster with applications. */
export interface Site {
  readonly world: World<Mint>;
  readonly apps: App[];
  readonly room: Room;
  readonly log: AuditLog;
  /** When the applications' history ends, and a rotation can begin. */
  readonly beginsAt: number;
  /** How many stale tokens each API server has accepted, by node and process. */
  readonly staleUses: Map<string, number>;
  /** The nodes that have lost power. */
  readonly powerless: Set<string>;
  /** When the controller manager and the scheduler last renewed their Leases. */
  renewedAt: number;
  /** Adds a line to the story of the run. */
  tell(text: string): void;
  /** Called just before a pod stops. */
  onStop?: (pod: Pod, cause: StopCause) => void;
  onTick?: () => void;
}

export const livePods = ({ pods }: App): Pod[] => pods.filter(({ deletedAt }) => deletedAt === undefined);

export const graceOf = ({ spec }: App): number => spec.graceSeconds ?? 30;

/** Whether a pod will never stop by itself, and keeps its controller from replacing it. */
export const isHung = ({ slot, stopsAt }: Pod): boolean => stopsAt === Infinity && slot !== undefined;

export const readyCount = ({ pods }: App): number => pods.filter(({ isReady }) => isReady).length;

export const lacksContainer = ({ stops }: Pod): boolean => stops.some(({ restartedAt }) => restartedAt === undefined);

/** Whether a pod is of use. One in a crash loop is not, from its first crash on, even while it is ready. */
export const isServing = (pod: Pod): boolean =>
  pod.isReady && !(pod.isBroken && pod.restarts > 0) && !lacksContainer(pod);

export const servingCount = ({ pods }: App): number => pods.filter(isServing).length;

export const isOrdered = ({ kind, isParallel }: Pick<AppSpec, 'kind' | 'isParallel'>): boolean =>
  kind === 'StatefulSet' && !isParallel;

export const clientsOf = (app: App): Client[] => livePods(app).flatMap(({ run }) => run?.clients ?? []);

export const isStateful = ({ kind }: Pick<AppSpec, 'kind'>): boolean => kind === 'StatefulSet' || kind === 'Database';

export const usesStaleToken = (app: App): boolean => clientsOf(app).some(({ isStale }) => isStale);

export const processOf = ({ name, plane }: SimMachine): string => `${name}/${plane?.apiServer.instance}`;

/** The nodes that the application's node selector allows. */
export function nodesFor(world: World, { onControlPlanes, placement }: AppSpec): string[] {
  if (placement === 'pinned') return [PINNED_NODE];
  return (onControlPlanes ? world.planes() : world.machines()).flatMap(({ name, node }) => (node ? name : []));
}

/** How many ready pods the budget demands. */
export function desiredHealthy({ budget, replicas }: App): number {
  return budget?.minAvailable ?? Math.max(0, replicas - (budget?.maxUnavailable ?? replicas));
}

/** Whether waiting would not make the pod of use. */
export function isSick({ app, slot, isBroken, run, strandedAt }: Pod): boolean {
  if (strandedAt !== undefined || (run === undefined && app.attachments.get(slot)?.isStranded)) return true;
  const isRefused = ({ container, lostAt }: Client): boolean => container === 0 && lostAt !== undefined;
  if (isBroken || (app.spec.readiness === 'api' && run?.clients.some(isRefused))) return true;
  return !run?.isWarm && app.needed !== undefined && isOut(app.needed);
}

/** Whether a pod has a node, and only needs time to finish its start. */
export function isStarting(pod: Pod): boolean {
  return (
    pod.node !== undefined && pod.deletedAt === undefined && !pod.run?.isWarm && !isSick(pod) && !isKeptWaiting(pod)
  );
}

/** Whether a pod needs the volume of one that hangs, or an application that has no pod on its way. */
function isKeptWaiting({ app, slot, run }: Pod): boolean {
  const { spec, pods, needed } = app;
  if (!run && spec.detachSeconds && pods.some((pod) => pod.slot === slot && pod.stopsAt === Infinity)) return true;
  return needed !== undefined && servingCount(needed) === 0 && !needed.pods.some(isStarting);
}

/** Whether one of an application's pods is starting, stopping or migrating, and will finish by itself. */
export function isUnderWay({ world }: Pick<Site, 'world'>, { pods }: App): boolean {
  const isAhead = (at?: number): boolean => at !== Infinity && at > world.clock.now();
  return pods.some((pod) => isStarting(pod) || isAhead(pod.stopsAt) || isAhead(pod.movesAt));
}

/** Whether an application has no pod of use, and waiting would not give it one. */
export function isOut(app: App): boolean {
  return servingCount(app) === 0 && livePods(app).some(isSick);
}
