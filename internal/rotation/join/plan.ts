import { certainReboots } from '../ca/plan-order.ts';
import { type Context, controlPlanes } from '../context.ts';
import { drainsNodes } from '../drain/policy.ts';
import { type Note, notes } from '../notes.ts';
import { delivered } from './delivery.ts';
import { MESH_INTERRUPTION } from './mesh.ts';
import { joinTargets } from './state.ts';
import { changesTrustdToken } from './targets.ts';

/** What the join secrets add to a plan on this cluster. */
export interface JoinPlan {
  /** The number of reboots in addition to those for the etcd CA. */
  readonly reboots: number;
  /** The time for the trial of a new cluster identity. */
  readonly trialMs: number;
  readonly notes: readonly Note[];
}

/** The rough time for a trial that succeeds. */
const MESH_MS = 30_000;

export function joinPlan(context: Context): JoinPlan {
  const { observation } = context;
  const [isRebooted, isMeshed] = [delivered(context, 'reboot').length > 0, delivered(context, 'mesh').length > 0];
  const { length: planes } = controlPlanes(context);
  const shared = certainReboots(context, 'Accepting').length;
  const reboots = isRebooted ? observation.machines.length - shared : 0;
  const drain = drainsNodes(observation)
    ? ' Each is drained first, which deletes emptyDir data and pods without a controller.'
    : '';
  const hasOneTrustd = planes === 1 && observation.machines.length > 1 && changesTrustdToken(joinTargets(observation));
  return {
    reboots,
    trialMs: isMeshed ? MESH_MS : 0,
    notes: [
      ...notes(
        'risk',
        isMeshed &&
          `With KubeSpan, all nodes try the new cluster identity at once, and ${MESH_INTERRUPTION}. If the tunnels do not come back, Talos restores the old identity. Do not run Ichor on a node or through one. This procedure has been tested only in the simulator.`,
        hasOneTrustd &&
          (isRebooted
            ? 'After the control plane has the new token, a worker that reboots before its turn has no Talos API and must be reset. The same can happen to one that waits for more than 12 hours, so do not leave the rotation paused or blocked.'
            : 'Do not reboot a worker during Accepting. The only control plane changes its Talos token first, and a worker that boots with the other token has no Talos API.'),
      ),
      ...notes(
        'check',
        isRebooted &&
          `Before Talos 1.14, machine.token changes only with a reboot. Every node reboots in Accepting: one control plane, then the workers, then the other control planes.${drain}`,
      ),
      ...notes(
        'lockout',
        'From Accepting on, a machine config from the old bundle cannot join the cluster. Pause autoscalers, and regenerate saved configs afterwards.',
      ),
    ],
  };
}
