import { isApiServerReady } from '../../../../internal/simulator/api-server-health.ts';
import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import type { Checker } from '../run.ts';

/**
 * How long a kubelet may be unable to use the API server. Kubernetes evicts the pods of a lost Node after five minutes,
 * and that must not happen even if Ichor stops in the middle of a stage.
 */
const GRACE_MS = 240_000;

/**
 * Checks invariant S2: while an API server runs, no running kubelet is locked out for so long that its pods are
 * evicted.
 */
export function kubeletsServed(): Checker {
  /** When each node was last down or had no API server to contact, in virtual milliseconds. */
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
        // Detect downtime by the boot ID too, because this check does not run while both the node and Ichor are down.
        const hasBooted = (boots.get(machine) ?? bootId) !== bootId;
        boots.set(machine, bootId);
        const isAway = !isUp || isCutOff || machine.stoppedByConfig === 'kubelet';
        if (hasBooted || !isAny || isAway || awaitsApproval) awayAt.set(machine, now);
        if (!kubelet.isRunning) continue;
        const silentMs = now - Math.max(node.beatAt, awayAt.get(machine) ?? 0);
        if (silentMs > GRACE_MS)
          return `no API server has taken the kubelet of ${name} for ${Math.round(silentMs / 1_000)} s`;
      }
      return undefined;
    },
  };
}
