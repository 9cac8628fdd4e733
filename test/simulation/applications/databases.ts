// What pods keep in emptyDirs. It has a random stream of its own, so the rest of a seed does not depend on it.
import { createRandom, type EmptyDir, type Random } from '../../../internal/simulator/index.ts';
import type { Scenario } from './scenario.ts';
import { weighted } from './weighted.ts';
import type { AppSpec } from './world/model.ts';

/** Volumes whose names do not say that they hold a database. */
const VOLUMES: readonly EmptyDir[] = [
  { name: 'data', holds: 'file' },
  { name: 'data', holds: 'nothing' },
  { name: 'data', holds: 'placeholders' },
  { name: 'state', holds: 'database' },
  { name: 'state', holds: 'unlistable' },
  { name: 'state', holds: 'unreadable' },
  { name: 'ruler-data', mountPath: '/tmp/ruler', holds: 'database' },
  { name: 'config', holds: 'init-file' },
  { name: 'tmp-storage', mountPath: '/tmp', holds: 'database' },
  { name: 'shared', medium: 'Memory', holds: 'database' },
];

/** Gives emptyDirs and native sidecars to some applications, in half of the scenarios. */
export function withDatabases(scenario: Scenario): Scenario {
  const random = createRandom(scenario.seed, 'databases');
  if (random.chance(0.5)) return scenario;
  function changed(app: AppSpec): AppSpec {
    // These need their claims.
    if (app.placement === 'local' || app.detachSeconds !== undefined) return app;
    const sidecars = app.containers.length > 1 && random.chance(0.5) ? 1 : undefined;
    const kind = weighted(random, { db: 3, other: 5, cache: 1, none: 2 });
    return { ...app, sidecars, ...(kind === 'other' ? drawVolumes(random, app) : { emptyDir: kind }) };
  }
  const inits = createRandom(scenario.seed, 'init containers');
  return { ...scenario, apps: scenario.apps.map(changed).map((app) => withInitContainer(inits, app)) };
}

/** Gives half of the applications with an emptyDir an init container, which may have run twice or copied the token and CA. */
function withInitContainer(random: Random, app: AppSpec): AppSpec {
  if ((app.emptyDir ?? app.emptyDirs) === undefined || random.chance(0.5)) return app;
  const [first, ...others] = app.containers;
  const copying = first.map((client) => ({ ...client, usesCopy: true, token: 'never', ca: 'never' }) as const);
  return {
    ...app,
    initSeconds: app.initSeconds ?? 2,
    initMountsAll: random.chance(0.5) || undefined,
    hadPowerCut: random.chance(0.5) || undefined,
    containers: random.chance(0.4) ? [copying, ...others] : app.containers,
  };
}

function drawVolumes(random: Random, { initSeconds }: AppSpec): Partial<AppSpec> {
  const [first, second] = [random.pick(VOLUMES), random.pick(VOLUMES)];
  const emptyDirs = first.name !== second.name && random.chance(0.3) ? [first, second] : [first];
  return {
    emptyDirs,
    initSeconds: initSeconds ?? (emptyDirs.some(({ holds }) => holds === 'init-file') ? 2 : undefined),
    claim: weighted(random, { none: 8, writable: 1, 'read-only': 1 }),
    mountsRootCa: random.chance(0.2) || undefined,
  };
}
