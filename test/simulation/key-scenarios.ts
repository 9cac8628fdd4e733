import { KEY_TARGETS, type KeyRotationSpec } from '../../api/v1alpha1/index.ts';
import { BRISK, createRandom, type Random } from '../../internal/simulator/index.ts';
import type { Happening, Scenario } from './harness/index.ts';
import { plain, swarm } from './scenarios.ts';
import { ambushOf } from './swarm-ambush.ts';

/** A key rotation without faults and with short waits. Both keys unless the spec says otherwise. */
export function keyRotation(topology: string, spec: KeyRotationSpec = { targets: [...KEY_TARGETS] }): Scenario {
  return {
    ...plain(topology, []),
    spec: { type: 'KeyRotation', keyRotation: spec },
    timing: BRISK,
    settings: { tokenWaitLimitMs: 5_000 },
  };
}

/**
 * Limits the wait for service-account token renewal. The limit is longer than an API server restart, so that the checks
 * notice a rotation that skips the wait.
 */
export const TOKEN_WAIT = { tokenWaitLimitMs: 60_000 } as const;

const KEY_SPECS: readonly KeyRotationSpec[] = [
  { targets: ['etcd-encryption'] },
  { targets: ['service-account'] },
  { targets: [...KEY_TARGETS] },
  { targets: [...KEY_TARGETS], keyName: 'next' },
  { targets: [...KEY_TARGETS], provider: 'aesgcm', resources: ['configmaps'] },
  { targets: ['etcd-encryption'], keyName: 'next', retainKeys: 1 },
];

/** The rotation length for which `swarm` generates its random events. */
const SWARM_MS = 600_000;

/** Rescales the times of the events from `swarm` to a rotation that lasts `lastsMs`. */
export function timed(happenings: readonly Happening[], lastsMs: number): Happening[] {
  return happenings.map((each) => ({ ...each, at: Math.round((each.at * lastsMs) / SWARM_MS) }));
}

/** A key rotation under the faults that `swarm` draws for this seed, and under some that concern only keys. */
export function keySwarm(seed: number): Scenario {
  const random = createRandom(seed, 'swarm/keys');
  const { controlPlanes, workers, shape, virtualIp, faultRate, outcomes, happenings = [] } = swarm(seed);
  const lastsMs = 60_000 + controlPlanes * 70_000;
  return {
    ...{ seed, controlPlanes, workers, targets: [], settings: TOKEN_WAIT },
    ...(shape && { shape }),
    ...(virtualIp && { virtualIp }),
    ...ambushOf({ seed, controlPlanes, workers, targets: [] }, true),
    ...(outcomes && { outcomes, faultRate: faultRate ?? 0 }),
    spec: {
      type: 'KeyRotation',
      keyRotation: random.pick(KEY_SPECS),
      restartWorkloads: random.pick(['Never', 'System', 'Rolling'] as const),
    },
    happenings: [...withFixedPlanes(timed(happenings, lastsMs)), ...keyHappeningsOf(random, controlPlanes, lastsMs)],
  };
}

/**
 * Removes the events that block a key rotation, such as a control plane that joins or leaves, or someone else changing
 * the keys. Those have tests of their own.
 */
export function withFixedPlanes(happenings: readonly Happening[]): Happening[] {
  return happenings.filter((each) => {
    if (each.what === 'join') return each.role !== 'controlplane';
    if (each.what === 'leave') return !each.machine.startsWith('cp');
    if (each.what === 'upgrade') return each.to.startsWith('1.14');
    return each.what !== 'replace' && each.what !== 'rotate-key';
  });
}

/** At most one fault that concerns keys. */
export function keyHappeningsOf(random: Random, controlPlanes: number, lastsMs: number): Happening[] {
  const at = random.between(1_000, lastsMs);
  const machine = `cp${random.between(1, controlPlanes)}`;
  const revert: Happening = {
    at,
    what: 'revert',
    machine,
    steps: random.pick([1, 1, 2, 9]),
    writes: random.chance(0.3),
  };
  return random.pick<Happening[]>([
    [],
    [revert],
    [revert],
    [{ at: Math.max(0, at - 20_000), what: 'pause', forMs: 60_000 }, revert],
    [{ at, what: 'stale-key-files', machine, forMs: random.between(10_000, 150_000) }],
    [{ at: 0, what: 'missed-secret' }],
  ]);
}
