import { type Context, controlPlanes, firstAnswer } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { rebootsControlPlanes } from '../track.ts';

/**
 * Nobody else has cordoned a control plane, except the one that is about to reboot. Whoever drains one may take it down
 * at any moment, and etcd cannot lose both. If a Node cannot be read, `nodesReady` reports it.
 */
export function nobodyCordoned(context: Context): Blocker | undefined {
  const planes = controlPlanes(context);
  if (planes.length === 1 || !rebootsControlPlanes(context)) return undefined;
  return firstAnswer(planes, ({ name, node }) => {
    const found = node.known && name !== context.rebooted ? node.value : undefined;
    if (found?.cordoned !== true || found.cordonedByUs) return undefined;
    const message = `Node ${found.name} was cordoned outside this rotation and may be under maintenance`;
    return { reason: 'ControlPlaneCordoned', message, subject: { node: name } };
  });
}
