import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { shapeFor } from '../../../internal/simulator/configuration.ts';
import { createRandom } from '../../../internal/simulator/index.ts';
import { badConfigOf } from '../bad-config-scenarios.ts';
import type { Journey } from './journey.ts';

/** A journey in which the rotation's config stops a service of one node, and the user aborts. */
export function badConfigJourneyOf(seed: number, store?: Journey['store']): Journey {
  const random = createRandom(seed, 'journey/bad-config');
  const version = random.pick(['1.14.1', '1.14.1', '1.15.0']);
  const size = { controlPlanes: random.pick([1, 3, 3, 5]), workers: random.pick([0, 1]) };
  const only = random.chance(0.4) ? undefined : [random.pick<Target>(['etcd', 'talos', 'kubernetes'])];
  const drawn = badConfigOf(random, size, only ?? TARGETS);
  // The only control plane keeps its API server. Without it the user must edit the config, which this one cannot.
  const isOnly = size.controlPlanes === 1 && drawn.machine === 'cp1';
  const { machine: node, ...fault } = isOnly ? ({ ...drawn, stops: 'etcd-client', by: 'cas' } as const) : drawn;
  return {
    seed,
    store,
    cluster: { ...size, version, shape: shapeFor(version) },
    steps: [{ do: 'bad-config', node, ...fault }, { do: 'rotate', only }, { do: 'abort' }],
  };
}
