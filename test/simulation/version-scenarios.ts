import { createRandom } from '../../internal/simulator/index.ts';
import type { Scenario } from './harness/index.ts';
import { rotationSwarm } from './rotation-scenarios.ts';
import { swarm } from './scenarios.ts';

/** The simulator's Talos 1.15 that restarts etcd for a change of its CAs, and the one that does not. */
export const NEXT_TALOS = { restarting: '1.15.0', quiet: '1.15.0-beta.1' } as const;

/**
 * A scenario of the CA or the combined swarm on Talos 1.15, with the etcd CA among its targets. Clusters that were
 * upgraded keep their older configs.
 */
export function nextTalosSwarm(seed: number): Scenario {
  const random = createRandom(seed, 'swarm/talos-1.15');
  const drawn = random.pick([swarm, swarm, rotationSwarm])(seed);
  const base = drawn.spec?.rotation === undefined || drawn.targets.includes('etcd') ? drawn : swarm(seed);
  const talosVersion = random.pick([NEXT_TALOS.restarting, NEXT_TALOS.restarting, NEXT_TALOS.quiet]);
  return {
    ...base,
    talosVersion,
    shape: base.shape ?? random.pick(['typed-etcd', 'typed-etcd', 'typed'] as const),
    targets: base.targets.includes('etcd') ? base.targets : ['etcd'],
    happenings: (base.happenings ?? []).map((each) =>
      each.what === 'upgrade' ? { ...each, to: NEXT_TALOS.restarting } : each,
    ),
  };
}
