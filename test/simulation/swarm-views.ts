import { createRandom } from '../../internal/simulator/index.ts';
import type { Scenario } from './harness/index.ts';
import { KUBE_VIEWS, TALOS_VIEWS, type ViewFault } from './ports/index.ts';

/**
 * The Talos reads that a fault can be limited to; '' matches all. Failing only one kind of read shows whether Ichor
 * mistakes a failure for an answer.
 */
const TALOS_CALLS = ['', '', '', 'bootId', 'active', 'persistent', 'services', 'containers', 'get', 'list', 'etcd'];
const KUBE_CALLS = ['', '', '', '', 'nodes', 'leases', 'pods', 'configmaps', 'readyz', 'apps'];

/**
 * Generates late, partial or failed responses for half of all seeds. They use their own random stream, so a seed's
 * other events do not change.
 */
export function viewFaultsOf({ seed, controlPlanes, workers, targets }: Scenario): ViewFault[] {
  const random = createRandom(seed, 'swarm/views');
  // The faults must fall within the rotation, which takes only half a minute for the Talos CA alone.
  const lastsMs = targets.join() === 'talos' ? 30_000 : 500_000;
  return Array.from({ length: random.pick([0, 0, 0, 1, 2, 3]) }, (): ViewFault => {
    const isTalos = random.chance(0.5);
    const number = random.between(1, controlPlanes + (isTalos ? workers : 0));
    const of = number <= controlPlanes ? `cp${number}` : `w${number - controlPlanes}`;
    const when = {
      at: random.between(0, lastsMs),
      forMs: random.between(5_000, 240_000),
      share: random.pick([0.02, 0.1, 0.5, 1, 1]),
      ...(random.chance(0.5) && { of }),
    };
    return isTalos
      ? { what: 'talos-view', is: random.pick(TALOS_VIEWS), call: random.pick(TALOS_CALLS), ...when }
      : { what: 'kube-view', is: random.pick(KUBE_VIEWS), call: random.pick(KUBE_CALLS), ...when };
  });
}
