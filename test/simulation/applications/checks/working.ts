import { SKIP_RESTART_ANNOTATION } from '../../../../api/v1alpha1/index.ts';
import { type App, type Client, clientsOf, servingCount } from '../world/model.ts';
import { type Check, type Fail, isSkipped, policyOf, rowOf, type Scene, type Status } from './check.ts';

export function describe({ spec }: App, { container, spec: { calls, every, token, ca } }: Client): string {
  return `container ${container} of ${spec.name} (${calls} ${every} s; rereads its token ${token}, its CA ${ca})`;
}

/**
 * W2: a workload that Ichor calls working, or spares, is as ready as before and reaches the API. Under a default policy,
 * so does one that it has left to its owner if the check passes, unless the owner has skipped or dismissed it.
 */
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
    if (lost.length > 0) judgeLoss(status, app, `${describe(app, lost[0])} is cut off`);
  }

  function judgeLoss(status: Status, app: App, cutOff: string): void {
    const [row, policy] = [rowOf(status, app), policyOf(scene)];
    const isOwners =
      row?.leftBecause !== undefined || (row?.action === 'Left' && row.note !== undefined) || isSkipped(scene, app);
    if (policy === 'needed' && !isOwners) fail('W2 a spared workload keeps the API', cutOff);
    const isAccepted = isSkipped(scene, app) || SKIP_RESTART_ANNOTATION in app.annotations;
    if (['needed', 'rolling'].includes(policy) && isOwners && status.passes && !isAccepted)
      fail('W2 the check fails while a workload that Ichor left is cut off', `${cutOff}, but "${row?.reason}"`);
  }

  return {
    status(status) {
      for (const app of scene.apps) judge(status, app);
    },
  };
}
