import {
  type App,
  desiredHealthy,
  isHung,
  isServing,
  isStarting,
  NAMESPACE,
  type Pod,
  servingCount,
  usesStaleToken,
} from '../world/model.ts';
import { hasIchorsCordon, isWithdrawn } from '../world/nodes.ts';
import { lacksRoom } from '../world/room.ts';
import {
  type Block,
  type Check,
  type Fail,
  holdsMajority,
  isAnnotated,
  isOutOfAttempts,
  isSkipped,
  names,
  patienceSeconds,
  roomWithout,
  type Scene,
  soundCount,
  wouldNotReturn,
} from './check.ts';

/** For how long after a change of `ca.crt` a pod that starts may count as old. */
const REWRITE_MS = 120_000;

/** How old the block that the owner reads may be. */
const STALE_MS = 60_000;

/**
 * W4: a block names its cause. That is a node which is off, has the owner's cordon, or whose last attempt was
 * interrupted. Or it is a workload that has become worse or lacks room, whose restart cannot finish, whose pods on that
 * node must not stop, or whose pod needs longer to start or stop than a drain waits. Or it has old pods that only its
 * owner can restart. An advised skip names no other workload, and leads on. No drain begins that a budget rules out.
 */
export function waitsEnd(scene: Scene, fail: Fail): Check {
  const { world, apps } = scene;
  const soundBefore = new Map(apps.map((app) => [app, soundCount(app)]));
  const cordoned = new Set<string>();
  /** The node of the last drain, if no reboot has followed it, and the applications whose budgets ruled it out. */
  let hopeless: { readonly node: string; readonly held: readonly App[] } | undefined;

  /** When each application last had a pod that had been starting or stopping for longer than a drain waits. */
  const slowAt = new Map<App, number>();

  const rootCa = (): string | undefined => world.kubernetes.rootCas.get(NAMESPACE);
  let published = { text: rootCa(), at: 0 };

  function awaitsOwner(app: App): boolean {
    const { kind, strategy, isCsiPlugin } = app.spec;
    const isOld = ({ createdAt }: Pod): boolean => createdAt <= published.at + REWRITE_MS;
    const isHeld =
      app.webhook || soundCount(app) < app.replicas || world.machines().some(({ name }) => holds(app, name));
    const isOwners = kind === 'Database' || kind === 'Pod' || strategy === 'OnDelete' || isCsiPlugin || isHeld;
    return isOwners && app.pods.some(isOld) && !isAnnotated(scene, app);
  }

  function isSlow(pod: Pod): boolean {
    const { admittedAt, deletedAt, stopsAt } = pod;
    const since = isStarting(pod) ? admittedAt : stopsAt < Infinity ? deletedAt : undefined;
    return world.clock.now() - since >= patienceSeconds(scene) * 1_000 - STALE_MS / 2;
  }

  const servingOn = (app: App, node: string) => app.pods.filter((pod) => pod.node === node && isServing(pod));

  function holds(app: App, node: string): boolean {
    if (app.budget === undefined || servingOn(app, node).length === 0) return false;
    return Math.min(soundCount(app) - 1, roomWithout(scene, app, node)) < desiredHealthy(app);
  }

  /** An old fault stands in the way of a reboot only through the pods that still serve on that node. */
  function barsReboot(app: App, node: string): boolean {
    const pods = servingOn(app, node);
    if (app.webhook && !app.webhook.movesInSeconds && app.pods.some((pod) => pod.node === node && pod.run)) return true;
    const isDegraded = soundCount(app) < app.replicas || app.pods.some(isHung);
    return holds(app, node) || pods.some(wouldNotReturn) || (isDegraded && holdsMajority(app, pods.length));
  }

  function isCause(app: App, { reason, message }: Block): boolean {
    if (reason === 'AwaitingWorkloadRestarts') return awaitsOwner(app);
    if (soundCount(app) < soundBefore.get(app) || world.clock.now() - slowAt.get(app) <= STALE_MS) return true;
    if (lacksRoom(scene, app)) return true;
    const isKeptOut = (node: string): boolean =>
      servingOn(app, node).length > 0 && roomWithout(scene, app, node) < servingCount(app);
    if (nodesAtFault(message).some(isKeptOut)) return true;
    // The policy `rolling` promises to restart every workload, so it waits for those that only their owner can restart.
    if (reason === 'RestartingWorkloads')
      return (
        soundCount(app) < app.replicas ||
        (app.spec.strategy === 'OnDelete' && scene.typed.includes('rolling')) ||
        world.machines().some(({ name }) => holds(app, name))
      );
    const planes = world.planes().map(({ name }) => name);
    const subject = planes.filter((name) => message.startsWith(`${name}:`));
    return (subject.length > 0 ? subject : planes).some((node) => barsReboot(app, node));
  }

  function nodesAtFault(message: string): string[] {
    const named = world.machines().flatMap(({ name }) => (message.includes(name) ? name : []));
    return named.filter((name) => scene.powerless.has(name) || (isWithdrawn(scene, name) && /cordoned/.test(message)));
  }

  /** Only an attempt that was interrupted leaves no workload to blame. */
  function followsInterruption(message: string): boolean {
    const attempts = scene.attempts.get(message.split(':')[0]) ?? [];
    return isOutOfAttempts(attempts) && attempts.at(-1).wasInterrupted;
  }

  function judgeAdvice({ message, remedies }: Block, causes: readonly App[]): void {
    const advised = remedies.flatMap(({ args = [] }) => args).join(' ');
    if (message.includes('admission webhook') && !advised.includes('--skip-workload'))
      fail('W4 a refusal can be skipped', message);
    if (apps.some((app) => names(advised, app) && !causes.includes(app) && !isSkipped(scene, app)))
      fail('W4 a remedy touches only the workload at fault', `${advised}, for: ${message}`);
  }

  function follow(app: App): void {
    if (app.pods.some(isSlow)) slowAt.set(app, world.clock.now());
    // A workload that has been repaired can become worse again.
    if (soundBefore.get(app) < app.replicas)
      soundBefore.set(app, Math.max(soundBefore.get(app), Math.min(soundCount(app), servingCount(app))));
  }

  return {
    tick() {
      if (published.text !== rootCa()) published = { text: rootCa(), at: world.clock.now() };
      for (const app of apps) follow(app);
      for (const machine of world.planes()) {
        const { name, isRebooting } = machine;
        if (isRebooting && hopeless?.node === name) hopeless = undefined;
        if (!hasIchorsCordon(machine)) cordoned.delete(name);
        else if (!cordoned.has(name)) {
          cordoned.add(name);
          hopeless = { node: name, held: apps.filter((app) => holds(app, name) && !isSkipped(scene, app)) };
        }
      }
    },
    blocked({ reason, message = '', remedies = [] }) {
      if (remedies.length === 0) fail('W4 a long wait has a remedy', message);
      if (reason === 'OldTokensInUse' && apps.some(usesStaleToken)) return;
      const causes = apps.filter((app) => isCause(app, { reason, message }));
      // What a cordon keeps down is a consequence of the block.
      const named = apps.filter((app) => names(message.split(' is cordoned, so ')[0], app));
      const isOfNode = nodesAtFault(message).length > 0 || followsInterruption(message);
      if (named.length === 0 ? !isOfNode : !named.some((app) => causes.includes(app))) {
        const isAnySick = named.some((app) => soundCount(app) < app.replicas);
        return fail(`W4 ${isAnySick ? 'a block names its cause' : 'a healthy workload blocks nothing'}`, message);
      }
      if (named.length > 0 && named.every((app) => isSkipped(scene, app))) fail('W4 a skip leads on', message);
      if (hopeless?.held.some((app) => named.includes(app) && holds(app, hopeless.node)))
        fail('W4 no drain begins that cannot end', message);
      judgeAdvice({ message, remedies }, causes);
    },
  };
}
