import { type App, clientsOf } from '../world/model.ts';
import { distrustsApi } from '../world/programs.ts';
import { type Check, type Fail, isAnnotated, isDefault, isSkipped, type Scene } from './check.ts';
import { describe } from './working.ts';

/**
 * W10: under `needed`, no client of a workload loses the API to the new Kubernetes CA, unless the owner has skipped or
 * annotated that workload. One that Ichor has restarted has the new CA, so this is about those that it has left.
 */
export function switchCutsNothingOff(scene: Scene, fail: Fail): Check {
  const judged = new Set<App>();
  return {
    tick() {
      for (const app of scene.apps) {
        const lost = clientsOf(app).find((each) => each.lostAt !== undefined && distrustsApi(scene.world, each));
        if (!lost || judged.has(app) || !isDefault(scene)) continue;
        judged.add(app);
        if (!isSkipped(scene, app) && !isAnnotated(scene, app))
          fail('W10 a new CA cuts off no workload that Ichor left', `${describe(app, lost)} is cut off`);
      }
    },
  };
}
