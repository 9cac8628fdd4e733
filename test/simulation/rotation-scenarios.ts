import {
  CA_TARGETS,
  isCaTarget,
  JOIN_TARGETS,
  KEY_TARGETS,
  type OperationSpec,
  TARGETS,
  type Target,
  withRotationDefaults,
} from '../../api/v1alpha1/index.ts';
import { createRandom } from '../../internal/simulator/index.ts';
import { talosHas } from '../../pkg/machineconfig/index.ts';
import type { Scenario } from './harness/index.ts';
import { keyHappeningsOf, TOKEN_WAIT, timed, withFixedPlanes } from './key-scenarios.ts';
import { plain, shortened, swarm } from './scenarios.ts';
import { ambushOf } from './swarm-ambush.ts';

/**
 * The sets of secrets that random scenarios rotate: each pair of CAs, keys and join secrets, the join secrets alone,
 * and most often all nine secrets.
 */
const TARGET_SETS: readonly (readonly Target[])[] = [
  TARGETS,
  TARGETS,
  TARGETS,
  JOIN_TARGETS,
  ['talos', 'kubernetes', ...JOIN_TARGETS],
  [...CA_TARGETS, ...KEY_TARGETS],
  ['kubernetes', 'service-account'],
  [...KEY_TARGETS, ...JOIN_TARGETS],
];

interface Options {
  readonly compromised?: boolean;
  readonly restartWorkloads?: OperationSpec['restartWorkloads'];
}

function rotationOf(targets: readonly Target[], options: Options): Pick<Scenario, 'targets' | 'spec' | 'settings'> {
  const { compromised = false, restartWorkloads = 'System' } = options;
  const rotation = { targets: [...targets], compromised };
  const spec = { type: 'Rotation', rotation, restartWorkloads, paused: false, previousBundle: 'Remove' } as const;
  return { targets: targets.filter(isCaTarget), spec: withRotationDefaults(spec), settings: TOKEN_WAIT };
}

/** A combined rotation without faults and with short waits. */
export function rotation(topology: string, targets: readonly Target[] = TARGETS, options: Options = {}): Scenario {
  return shortened({ ...plain(topology, []), ...rotationOf(targets, options) });
}

/** A combined rotation under the faults that `swarm` draws for this seed, and under those that concern keys. */
export function rotationSwarm(seed: number): Scenario {
  const random = createRandom(seed, 'swarm/rotation');
  const {
    controlPlanes,
    workers,
    shape,
    talosVersion = '1.14.1',
    upgraded,
    thirdCa,
    virtualIp,
    faultRate,
    outcomes,
    happenings = [],
  } = swarm(seed);
  // Before Talos 1.14, Ichor refuses to rotate a key together with other secrets.
  const isSupported = (target: Target): boolean =>
    talosHas(talosVersion, 'kubernetesDocuments') || !KEY_TARGETS.some((key) => key === target);
  const chosen = random.pick(TARGET_SETS);
  const targets = chosen.every(isSupported) ? chosen : chosen.filter(isSupported);
  const hasKeys = KEY_TARGETS.some((key) => targets.includes(key));
  const compromised = random.chance(0.4);
  const lastsMs = 60_000 + controlPlanes * (targets === JOIN_TARGETS ? 15_000 : 150_000);
  const drawn = withFixedPlanes(timed(happenings, lastsMs));
  const forKeys = keyHappeningsOf(random, controlPlanes, lastsMs).filter(
    ({ what }) => what !== 'stale-key-files' || targets.includes('etcd-encryption'),
  );
  return {
    ...{ seed, controlPlanes, workers, talosVersion },
    ...ambushOf({ seed, controlPlanes, workers, targets: targets.filter(isCaTarget) }, hasKeys),
    ...rotationOf(targets, { compromised, restartWorkloads: random.pick(['Never', 'System', 'Rolling'] as const) }),
    ...(shape && { shape }),
    ...(upgraded && { upgraded }),
    // A leak response refuses to start while the nodes trust a CA that the bundle lacks.
    ...(thirdCa && !compromised && { thirdCa }),
    ...(virtualIp && { virtualIp }),
    ...(outcomes && { outcomes, faultRate: faultRate ?? 0 }),
    happenings: [
      ...drawn,
      ...(random.chance(0.5) ? forKeys : []),
      // Sometimes delete the operation to abort it. Do so in the first third of the run, while an abort is possible.
      ...(random.chance(0.15) ? [{ at: random.between(0, lastsMs / 3), what: 'delete' } as const] : []),
    ],
  };
}
