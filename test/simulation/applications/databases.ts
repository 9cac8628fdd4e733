// Databases in emptyDirs. They have a random stream of their own, so the rest of a seed does not depend on them.
import { createRandom } from '../../../internal/simulator/index.ts';
import type { Scenario } from './scenario.ts';
import { weighted } from './weighted.ts';
import type { AppSpec } from './world/model.ts';

/** Gives emptyDirs and native sidecars to some applications, in half of the scenarios that can restart them. */
export function withDatabases(scenario: Scenario): Scenario {
  const random = createRandom(scenario.seed, 'databases');
  if (!/kubernetes|service-account/.test(scenario.flags) || random.chance(0.5)) return scenario;
  function changed(app: AppSpec): AppSpec {
    if (app.placement === 'local' || app.containers.flat().length === 0) return app;
    const emptyDir = weighted(random, { db: 4, cache: 1, none: 1 });
    return { ...app, emptyDir, sidecars: app.containers.length > 1 && random.chance(0.5) ? 1 : undefined };
  }
  return { ...scenario, apps: scenario.apps.map(changed) };
}
