import { type App, graceOf, isServing, isSick, type Pod, type StopCause } from '../world/model.ts';
import {
  type Check,
  type Fail,
  holdsMajority,
  isLeakResponse,
  isSkipped,
  names,
  roomWithout,
  type Scene,
  soundCount,
  wouldNotReturn,
} from './check.ts';

const OUTAGE = /\b(down|stops?|majority|quorum|outage|unavailable)\b/i;

/**
 * W1: Ichor takes a workload's majority or last ready replica only if it must, and then the plan has said so. It stops
 * no ready pod that its controller would not create again, and no reboot cuts an evicted pod's grace period short. A
 * majority matters to a StatefulSet or custom resource of three or more. A leak response, `--drain never` and a skip
 * are exempt.
 */
export function noAvoidableOutage(scene: Scene, fail: Fail): Check {
  const isExempt = (app: App): boolean =>
    isLeakResponse(scene) || scene.typed.join(' ').includes('--drain never') || isSkipped(scene, app);

  function judge({ app, name, node }: Pod, cause: StopCause, stake: string): void {
    const isLeavingNode = cause === 'reboot' || scene.world.find(node)?.node?.unschedulable;
    // The reboot of the only node stops everything, which the plan need not spell out.
    if (isLeavingNode && scene.world.machines().length === 1) return;
    const isUnavoidable =
      (isLeavingNode && roomWithout(scene, app, node) < upCount(app)) ||
      (cause === 'rollout' && app.spec.strategy === 'Recreate') ||
      soundCount(app) < 2;
    const state = soundCount(app) < app.replicas ? 'degraded' : 'healthy';
    const message = `the ${cause} of ${name} on ${node} leaves ${upCount(app) - 1} of ${app.replicas} pods up`;
    if (!isUnavoidable) fail(`W1 a ${state} workload keeps ${stake}`, message);
    else if (!scene.plan.split('\n').some((line) => names(line, app) && OUTAGE.test(line)))
      fail('W1 the plan names an unavoidable outage', message);
  }

  function isCutShort({ app, node, deletedAt, stopsAt }: Pod): boolean {
    const isStopping = scene.world.clock.now() < Math.min(stopsAt, deletedAt + graceOf(app) * 1_000);
    return isStopping && scene.world.find(node)?.isRebooting && !scene.powerless.has(node) && !isExempt(app);
  }

  return {
    tick() {
      for (const { pods } of scene.apps.filter(({ spec }) => spec.stop !== undefined))
        for (const { name, node } of pods.filter(isCutShort))
          fail('W1 an evicted pod gets its grace period', `${node} reboots while ${name} stops`);
    },
    stopping(pod, cause) {
      if (!isUp(pod) || pod.isBroken || isExempt(pod.app)) return;
      if (wouldNotReturn(pod))
        fail('W1 a pod that nothing would create again keeps running', `the ${cause} of ${pod.name} on ${pod.node}`);
      const stake = atStake(pod.app);
      if (stake !== undefined) judge(pod, cause, stake);
    },
  };
}

/** Where only the leader is ready, any running pod counts, because nothing shows when a standby could take over. */
function isUp(pod: Pod): boolean {
  return pod.app.spec.readiness === 'leader' ? pod.run !== undefined && !isSick(pod) : isServing(pod);
}

const upCount = ({ pods }: App): number => pods.filter(isUp).length;

/** What a replicated workload loses with one more pod. */
function atStake(app: App): string | undefined {
  if (holdsMajority(app, 1)) return 'its majority';
  if (app.replicas < 2 || upCount(app) > 1) return undefined;
  return app.spec.readiness === 'leader' ? 'a pod that can lead' : 'a ready pod';
}
