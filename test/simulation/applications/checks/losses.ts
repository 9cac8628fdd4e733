import { type App, clientsOf } from '../world/model.ts';
import { hasIchorsCordon } from '../world/nodes.ts';
import { distrustsApi } from '../world/programs.ts';
import { type Check, type Fail, isAnnotated, isLeakResponse, isSkipped, policyOf, type Scene } from './check.ts';
import { describe } from './working.ts';

const isDefault = (scene: Scene): boolean => policyOf(scene) === 'needed' && !isLeakResponse(scene);

/** W9: under `needed`, only a drain or a reboot ends a pod that keeps its database in an emptyDir. */
export function databasesSurvive(scene: Scene, fail: Fail): Check {
  return {
    stopping({ app, name, node, run }, cause) {
      if (app.spec.emptyDir !== 'db' || !run || !isDefault(scene) || cause === 'restart in place') return;
      if (cause === 'reboot' || (cause !== 'rollout' && hasIchorsCordon(scene.world.find(node)))) return;
      fail('W9 a restart keeps a database in an emptyDir', `the ${cause} of ${name} on ${node} erases its database`);
    },
  };
}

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
        if (!isSkipped(scene, app) && !isAnnotated(app))
          fail('W10 a new CA cuts off no workload that Ichor left', `${describe(app, lost)} is cut off`);
      }
    },
  };
}
