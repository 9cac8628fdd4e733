import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { FleetCluster } from '../operations/fleet/fleet.ts';
import type { HandoffOptions } from '../operations/handoff/handoff.ts';
import { downError, isDeadline, isTransient } from '../operations/handoff/retry.ts';

/** How long a request retries a call. The CLI waits ten minutes. Nodes restart only while the rotation changes them. */
const PATIENCE_MS = { idle: 3_000, restarting: 45_000 };

/** Runs a step of the hand-off for a user who waits for the response. If a node is down, the error names it. */
export async function promptly<T>(
  cluster: FleetCluster,
  { status }: TalosOperation,
  live: HandoffOptions,
  step: (options: HandoffOptions) => Promise<T>,
): Promise<T> {
  const isIdle = status.stage === 'AwaitingCredentials' || status.stage === 'Done';
  try {
    return await step({ ...live, patienceMs: PATIENCE_MS[isIdle ? 'idle' : 'restarting'] });
  } catch (cause) {
    // A call that names no node can go to any control plane.
    if (!isTransient(cause) && !isDeadline(cause)) throw cause;
    const planes = (await cluster.nodes()).filter(({ role }) => role === 'controlplane').map(({ name }) => name);
    throw downError((planes.length === 1 && planes[0]) || 'a control plane', cause);
  }
}
