import { type OperationStatus, SKIP_RESTART_ANNOTATION, type WorkloadRow } from '../../../../api/v1alpha1/index.ts';
import {
  type App,
  isOrdered,
  isServing,
  isSick,
  isStateful,
  livePods,
  nodesFor,
  type Pod,
  type Site,
  type StopCause,
  servingCount,
} from '../world/model.ts';
import { isWithdrawn } from '../world/nodes.ts';
import { placesOn } from '../world/room.ts';

/** What the checks see: the world, what the owner typed, and what Ichor printed. */
export interface Scene extends Pick<Site, 'world' | 'apps' | 'room' | 'log' | 'powerless'> {
  /** The arguments of the rotation's commands so far. */
  readonly typed: string[];
  /** What the rotation printed before it began. */
  plan: string;
  /** Ichor's cordons of each node since its last reboot, and since the owner last acted. */
  readonly attempts: Map<string, readonly Attempt[]>;
}

export interface Attempt {
  /** It evicted a pod, and each pod that it evicted has a replacement on another node. */
  isFree: boolean;
  /** The owner stopped or paused Ichor meanwhile, or a node was off. */
  wasInterrupted: boolean;
}

const MOST = { counted: 2, cordons: 10 };

export const isOutOfAttempts = (attempts: readonly Attempt[]): boolean =>
  attempts.length >= MOST.cordons || attempts.filter(({ isFree }) => !isFree).length >= MOST.counted;

const DEFAULT_TIMEOUT_SECONDS = 300;

/** The shorter of the drain's timeout and its default. */
export function patienceSeconds({ typed }: Scene): number {
  const [, minutes = Infinity] = /.*--drain-timeout (\d+)m/.exec(typed.join(' ')) ?? [];
  return Math.min(Number(minutes) * 60, DEFAULT_TIMEOUT_SECONDS);
}

/** The result of `cluster status --check` after the rotation. */
export interface Status {
  readonly rows: readonly WorkloadRow[];
  readonly passes: boolean;
}

export type Block = Pick<OperationStatus, 'reason' | 'message' | 'remedies'>;

/** A broken promise. `rule` begins with its label, and is the same for all failures of one kind. */
export interface Failure {
  readonly rule: string;
  readonly message: string;
}

export type Fail = (rule: string, message: string) => void;

export interface Check {
  /** Called every second. */
  tick?(): void;
  /** Called just before a pod stops while Ichor is at work. */
  stopping?(pod: Pod, cause: StopCause): void;
  /** Called in its place if the scheduler preempts the pod. */
  preempted?(pod: Pod): void;
  /** Called as the owner runs a command. */
  command?(line: string): void;
  /** Called whenever a running command logs that it acts, waits or is blocked. */
  reported?(kind: string, message: string): void;
  /** Called when a rotation or an abort exits without being killed. */
  exited?(code: number): void;
  /** Called when a rotation does not start because a reboot would erase these pods. */
  refused?(pods: readonly Pod[]): void;
  /** Called when the owner reads about a block. */
  blocked?(block: Block): void;
  /** Called when the owner does more about a block than to wait and run the same command again. */
  helped?(block: Block): void;
  /** Called when a command is killed, times out or gets Ctrl-C, other than for a block. */
  interrupted?(): void;
  status?(status: Status): void;
}

export const names = (text: string, { spec }: App): boolean => new RegExp(`\\b${spec.name}\\b`).test(text);

export const rowOf = ({ rows }: Status, app: App): WorkloadRow | undefined =>
  rows.find(({ owner }) => names(owner, app));

/** The owner names a workload only to skip it. */
export const isSkipped = ({ typed }: Scene, app: App): boolean => names(typed.join(' '), app);

/** Whether a workload, or each of its pods, has the skip annotation, for good or for a secret that the cluster has. */
export function isAnnotated({ world }: Scene, app: App): boolean {
  const secrets = world
    .planes()
    .flatMap(({ taken, view: { serviceAccount } }) => [
      ...(taken.kubernetes?.accepted ?? []).map(({ fingerprint }) => fingerprint),
      ...(serviceAccount ? [serviceAccount.issuer, ...serviceAccount.accepted] : []),
    ]);
  function has({ annotations: { [SKIP_RESTART_ANNOTATION]: value } }: App | Pod): boolean {
    if (!value?.startsWith('for-')) return value !== undefined;
    return secrets.some((fingerprint) => `for-${fingerprint}`.startsWith(value));
  }
  return has(app) || (app.pods.length > 0 && app.pods.every(has));
}

/** A leak response has rules of its own. */
export const isLeakResponse = ({ typed }: Scene): boolean => typed.includes('--compromised');

/** The restart policy that the owner named last, or else the default. */
export function policyOf(scene: Scene): string {
  const at = scene.typed.lastIndexOf('--restart-policy');
  return at < 0 ? (isLeakResponse(scene) ? 'rolling' : 'needed') : scene.typed[at + 1];
}

export const isDefault = (scene: Scene): boolean => policyOf(scene) === 'needed' && !isLeakResponse(scene);

/** How many pods of use an application would have, if nothing more happened to it. */
export function soundCount(app: App): number {
  const sick = livePods(app).filter(isSick);
  if (!isOrdered(app.spec) || sick.length === 0) return app.replicas - sick.length;
  const firstSick = Math.min(...sick.map(({ slot }) => Number(slot)));
  return firstSick + livePods(app).filter((pod) => Number(pod.slot) > firstSick && !isSick(pod)).length;
}

/** Whether no controller would create this pod again: an ordered StatefulSet waits for an earlier pod that is broken. */
export function wouldNotReturn({ app, slot }: Pod): boolean {
  const earlier = livePods(app).filter((pod) => Number(pod.slot) < Number(slot));
  return isOrdered(app.spec) && earlier.some((pod) => pod.isBroken && !isServing(pod));
}

/** Whether an application has a majority, and loses it with this many pods. */
export function holdsMajority(app: App, pods: number): boolean {
  const spare = servingCount(app) - Math.floor(app.replicas / 2) - 1;
  return isStateful(app.spec) && app.replicas >= 3 && spare >= 0 && spare < pods;
}

/** How many of an application's pods could run without this node. */
export function roomWithout(scene: Scene, app: App, node: string | undefined): number {
  const { spec, replicas, disks, pods } = app;
  const isOpen = (name: string): boolean =>
    !isWithdrawn(scene, name) || pods.some((pod) => pod.node === name && isServing(pod));
  const others = nodesFor(scene.world, spec).filter(
    (name) => name !== node && isOpen(name) && placesOn(scene, app, name) > 0,
  );
  if (spec.placement === 'local') return [...disks.values()].filter((name) => others.includes(name)).length;
  if (spec.placement === 'apart' || spec.kind === 'DaemonSet') return Math.min(replicas, others.length);
  const places = others.map((name) =>
    isWithdrawn(scene, name) ? pods.filter((pod) => pod.node === name).length : placesOn(scene, app, name),
  );
  return Math.min(
    replicas,
    places.reduce((sum, count) => sum + count, 0),
  );
}
