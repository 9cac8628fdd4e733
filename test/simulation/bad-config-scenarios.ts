import { TARGETS, type Target } from '../../api/v1alpha1/index.ts';
import type { BadConfig } from '../../internal/simulator/bad-config.ts';
import { createRandom, type Random } from '../../internal/simulator/index.ts';
import type { Scenario } from './harness/index.ts';
import { rotation } from './rotation-scenarios.ts';
import { NEXT_TALOS } from './version-scenarios.ts';

/** A rotation whose config breaks one node, and which the user aborts at `abortAt`. */
export function brokenBy(
  topology: string,
  targets: readonly Target[],
  fault: BadConfig & { readonly machine: string },
  abortAt: number = 400_000,
): Scenario {
  return {
    ...rotation(topology, targets),
    operator: 'ordinary',
    happenings: [
      { at: 0, what: 'bad-config', ...fault },
      { at: abortAt, what: 'delete' },
    ],
  };
}

/** A random node of the cluster, and what a rotation of `targets` stops on it. */
export function badConfigOf(
  random: Random,
  { controlPlanes, workers }: Pick<Scenario, 'controlPlanes' | 'workers'>,
  targets: readonly Target[],
): BadConfig & { readonly machine: string } {
  const has = (...names: Target[]): boolean => names.some((name) => targets.includes(name));
  const by = targets.join() === 'talos' && random.chance(0.5) ? 'issuer' : 'cas';
  if (workers > 0 && has('talos', 'kubernetes') && random.chance(0.3))
    return { machine: `w${random.between(1, workers)}`, stops: 'kubelet', by };
  const machine = `cp${random.between(1, controlPlanes)}`;
  // Keys are rolled back only with an API server, so on a single control plane that is manual work.
  if (controlPlanes > 1 && has('service-account') && (!has('talos') || random.chance(0.3)))
    return { machine, stops: random.pick(['kube-apiserver', 'kubelet'] as const), by: 'keys' };
  return { machine, stops: random.pick(['etcd', 'etcd-client', 'kube-apiserver', 'kubelet'] as const), by };
}

const CA_SETS: readonly (readonly Target[])[] = [
  TARGETS,
  TARGETS,
  TARGETS,
  ['etcd'],
  ['talos'],
  ['kubernetes'],
  ['kubernetes', 'talos-token'],
];

/** A scenario in which the rotation's config stops a service of one node, and the user aborts. */
export function aimedAtConfigs(seed: number): Scenario {
  const random = createRandom(seed, 'aimed/configs');
  const topology = random.pick(['1+0', '1+1', '3+0', '3+0', '3+2', '5+0']);
  const isSingle = topology.startsWith('1');
  const targets = random.pick([...CA_SETS, ...(isSingle ? [] : [['etcd-encryption', 'service-account'] as const])]);
  const fault = badConfigOf(random, rotation(topology, targets), targets);
  const needsReboot = !isSingle && random.chance(0.15);
  const hasKeys = targets.includes('service-account');
  const version = random.pick([{}, {}, { talosVersion: NEXT_TALOS.restarting, shape: 'typed-etcd' } as const]);
  return {
    ...brokenBy(topology, targets, { ...fault, ...(needsReboot && { needsReboot }) }, random.between(20_000, 400_000)),
    ...(!hasKeys && random.chance(0.3) ? { talosVersion: '1.13.0', shape: 'legacy' } : version),
    ...(random.chance(0.25) && { virtualIp: true }),
    // A new process cannot list the nodes of a cluster that has lost its only API server.
    ...(!isSingle &&
      random.chance(0.4) && { faultRate: 0.05, outcomes: ['refused', 'lost', 'crash-before', 'crash-after'] }),
    seed,
  };
}
