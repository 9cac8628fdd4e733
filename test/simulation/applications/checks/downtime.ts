import { type App, graceOf, isServing, isSick, livePods, type Pod, servingCount } from '../world/model.ts';
import { isWithdrawn } from '../world/nodes.ts';
import { nodesThatFit } from '../world/room.ts';
import { type Check, type Fail, isLeakResponse, isSkipped, patienceSeconds, type Scene } from './check.ts';

/** What an outage may last beyond a pod's start and its node's reboot: the pod's termination, and Ichor's polls. */
const SLACK_SECONDS = 60;

/** How long a drain waits for a pod beyond its grace period. */
const OVERTIME_SECONDS = 60;

/**
 * W5: a workload that can move is down for its stop, its start and a minute more, unless it is skipped. A cordon keeps
 * a pod from a running node for a minute beyond the stops on that node, and never during a block. A neighbour whose
 * grace period exceeds the drain's timeout or its default must have left first. A leak response is exempt.
 */
export function outagesAreShort(scene: Scene, fail: Fail): Check {
  const { world, apps } = scene;
  /** The applications that are down although they could run elsewhere, and for how many seconds they have been. */
  const moving = new Map<App, number>();
  /** The applications that lost a pod to a cordoned node, and for how many seconds only the cordon has kept it down. */
  const drained = new Map<App, number>();

  const isCordoned = (name: string): boolean => world.find(name)?.node?.unschedulable === true;

  const isStoppingSlowly = ({ app, deletedAt }: Pod): boolean =>
    app.spec.stop !== undefined && world.clock.now() < deletedAt + (graceOf(app) + OVERTIME_SECONDS) * 1_000;

  function awaitsNeighbour(pod: Pod): boolean {
    const isSlow = (app: App): boolean => graceOf(app) > patienceSeconds(scene);
    const alongside = apps.filter((each) => !isSlow(each) || isSlow(pod.app)).flatMap(({ pods }) => pods);
    const nodes = nodesThatFit(scene, pod);
    return alongside.some((each) => isStoppingSlowly(each) && nodes.includes(each.node));
  }

  /** The pod that an uncordon would start now. */
  function keptOut(app: App): Pod | undefined {
    const isInService = (name: string): boolean => !world.find(name).isRebooting && world.find(name).isUp;
    return livePods(app).find((pod) => {
      if (pod.node !== undefined || pod.isBroken) return false;
      const nodes = nodesThatFit(scene, pod);
      return nodes.every(isCordoned) && nodes.some(isInService);
    });
  }

  function followMove(app: App, seconds: number): void {
    const { needed } = app;
    if (servingCount(app) > 0 || livePods(app).some(isSick) || isSkipped(scene, app)) return void moving.delete(app);
    if (app.pods.some((pod) => isStoppingSlowly(pod) || scene.powerless.has(pod.node))) return;
    // Another pod has taken the room that this one had.
    if (app.spec.memory && keptOut(app)) {
      drained.set(app, drained.get(app) ?? 0);
      return void moving.delete(app);
    }
    // Ichor cannot know what an application needs, so a start may wait for another that moves too.
    moving.set(app, needed && servingCount(needed) === 0 && !drained.has(needed) ? 0 : seconds + 1);
    if (seconds === app.spec.startSeconds + (app.spec.detachSeconds ?? 0) + SLACK_SECONDS)
      fail('W5 a pod that moves is down for about its start', `${app.spec.name} has been down for ${seconds} s`);
  }

  function followCordon(app: App, seconds: number): void {
    if (!world.planes().some(({ name }) => isCordoned(name))) return void drained.delete(app);
    const pod = keptOut(app);
    if (pod === undefined || awaitsNeighbour(pod)) return;
    drained.set(app, seconds + 1);
    if (seconds === SLACK_SECONDS)
      fail(
        'W5 a tied pod is down for about the reboot',
        `a cordon has kept ${pod.name} from a running node for ${seconds} s`,
      );
  }

  return {
    stopping(pod, cause) {
      const { app, node } = pod;
      if (!isServing(pod) || isLeakResponse(scene) || !(cause === 'reboot' || isCordoned(node))) return;
      // A skip accepts that the owner's own cordon keeps the pod down.
      if (isSkipped(scene, app) && isWithdrawn(scene, node)) return;
      const canMove = nodesThatFit(scene, pod).some((name) => name !== node && !isWithdrawn(scene, name));
      if (!canMove) drained.set(app, drained.get(app) ?? 0);
      else if (servingCount(app) === 1) moving.set(app, 0);
    },
    tick() {
      for (const [app, seconds] of moving) followMove(app, seconds);
      // Without a controller manager, the reboot of the only control plane is not over.
      if (world.kubernetes.leader(world)) for (const [app, seconds] of drained) followCordon(app, seconds);
    },
    blocked({ message }) {
      for (const pod of apps.filter((app) => drained.has(app)).flatMap((app) => keptOut(app) ?? []))
        fail('W5 a block leaves nothing down for a cordon', `${pod.name} has no node, during: ${message}`);
    },
  };
}
