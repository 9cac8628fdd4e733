import { type App, type Client, clientsOf, servingCount } from '../world/model.ts';
import { type Check, type Fail, isSkipped, rowOf, type Scene, type Status } from './check.ts';

export function describe({ spec }: App, { container, spec: { calls, every, token, ca } }: Client): string {
  return `container ${container} of ${spec.name} (${calls} ${every} s; rereads its token ${token}, its CA ${ca})`;
}

/** W2: a workload that Ichor calls working, or spares, is as ready as before and reaches the API. */
export function workingIsTrue(scene: Scene, fail: Fail): Check {
  const before = new Map(scene.apps.map((app) => [app, servingCount(app)]));

  function judge(status: Status, app: App): void {
    const row = rowOf(status, app);
    const lost = clientsOf(app).filter(({ lostAt }) => lostAt !== undefined);
    const shown = lost.find(({ accepted }) => accepted.some((at) => at >= scene.log.since));
    if (row?.outcome === 'Working') {
      if (servingCount(app) < Math.min(before.get(app), app.replicas))
        fail('W2 working means ready', `${app.spec.name} has ${servingCount(app)} ready pods, but "${row.reason}"`);
      if (shown) fail('W2 working means connected', `${describe(app, shown)} is cut off, but "${row.reason}"`);
    }
    if (row === undefined && shown) fail('W2 a workload that is cut off is listed', describe(app, shown));
    const isOwners =
      row?.leftBecause !== undefined || (row?.action === 'Left' && row.note !== undefined) || isSkipped(scene, app);
    if (scene.typed.includes('needed') && lost.length > 0 && !isOwners)
      fail('W2 a spared workload keeps the API', `${describe(app, lost[0])} is cut off`);
  }

  return {
    status(status) {
      for (const app of scene.apps) judge(status, app);
    },
  };
}
