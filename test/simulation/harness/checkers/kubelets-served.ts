import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import { isApiServerReady } from '../../../../internal/simulator/transitions.ts';
import type { Checker } from '../run.ts';

/**
 * Pods of a Node that is lost are evicted five minutes later. That may not happen
 * either where the program stands still in the middle of a stage.
 */
const GRACE_MS = 240_000;

/** S2: no kubelet that runs is shut out for so long that its pods are evicted, while there is an API server. */
export function kubeletsServed(): Checker {
  /** When each machine was last down or without any API server that it could ask; virtual milliseconds. */
  const awayAt = new Map<SimMachine, number>();
  const boots = new Map<SimMachine, string>();
  return {
    property: 'S2 client continuity',
    check({ world }) {
      const now = world.clock.monotonic();
      const isAny = world.planes().some((plane) => isApiServerReady(world, plane));
      for (const machine of world.machines()) {
        const { name, node, isUp, isCutOff, kubelet, bootId } = machine;
        if (node === undefined) continue;
        const awaitsApproval = kubelet.clientIssuer === undefined && now < world.kubernetes.approvesFrom;
        // Nothing calls this check while a machine is off and no process runs.
        const hasBooted = (boots.get(machine) ?? bootId) !== bootId;
        boots.set(machine, bootId);
        if (hasBooted || !isAny || !isUp || isCutOff || awaitsApproval) awayAt.set(machine, now);
        if (!kubelet.isRunning) continue;
        const silentMs = now - Math.max(node.beatAt, awayAt.get(machine) ?? 0);
        if (silentMs > GRACE_MS)
          return `no API server has taken the kubelet of ${name} for ${Math.round(silentMs / 1_000)} s`;
      }
      return undefined;
    },
  };
}
