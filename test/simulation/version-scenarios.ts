import { createRandom } from '../../internal/simulator/index.ts';
import type { Scenario } from './harness/index.ts';
import { rotationSwarm } from './rotation-scenarios.ts';
import { swarm } from './scenarios.ts';

/** Two simulated versions of Talos 1.15: one restarts etcd when the etcd CAs change, and the other does not. */
export const NEXT_TALOS = { restarting: '1.15.0', quiet: '1.15.0-beta.1' } as const;

/**
 * A random scenario on Talos 1.15 that rotates the etcd CA, possibly with other secrets, with `--reboots always`. Some use
 * an older config format, as an upgraded cluster would.
 */
export function nextTalosSwarm(seed: number): Scenario {
  const random = createRandom(seed, 'swarm/talos-1.15');
  const drawn = random.pick([swarm, swarm, rotationSwarm])(seed);
  const base = drawn.spec?.rotation === undefined || drawn.targets.includes('etcd') ? drawn : swarm(seed);
  const talosVersion = random.pick([NEXT_TALOS.restarting, NEXT_TALOS.restarting, NEXT_TALOS.quiet]);
  return {
    ...base,
    talosVersion,
    spec: { ...base.spec, reboots: 'Always' },
    shape: base.shape ?? random.pick(['typed-etcd', 'typed-etcd', 'typed'] as const),
    targets: base.targets.includes('etcd') ? base.targets : ['etcd'],
    happenings: (base.happenings ?? []).map((each) =>
      each.what === 'upgrade' ? { ...each, to: NEXT_TALOS.restarting } : each,
    ),
  };
}

/** Like `nextTalosSwarm`, with the default of `--reboots needed`. Some nodes start on Talos 1.14, and may be upgraded meanwhile. */
export function neededRebootsSwarm(seed: number): Scenario {
  const random = createRandom(seed, 'swarm/reboots-needed');
  const base = nextTalosSwarm(seed);
  const isUpgraded = base.shape !== 'typed-etcd' && base.happenings?.some(({ what }) => what === 'upgrade');
  const talosVersion = random.chance(0.7) ? NEXT_TALOS.restarting : base.talosVersion;
  return { ...base, talosVersion: isUpgraded ? '1.14.1' : talosVersion, spec: { ...base.spec, reboots: 'Needed' } };
}
