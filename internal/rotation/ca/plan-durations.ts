import { type Context, controlPlanes } from '../context.ts';

/** How long the steps of a rotation take, in milliseconds. */
export interface Durations {
  /** From the request to reboot a control plane until the cluster is healthy again. */
  readonly rebootMs: number;
  /** How long the node's Kubernetes API is unavailable during that reboot. */
  readonly apiServerAwayMs: number;
  /** From an apply until the new kube-apiserver and the other control plane pods are verified. */
  readonly apiServerRestartMs: number;
  /** How long the node's kube-apiserver is unavailable during that restart. */
  readonly apiServerPauseMs: number;
  /** From an apply that restarts nothing until the node is verified. */
  readonly applyMs: number;
  /** The time to update one batch of workers. */
  readonly workerMs: number;
}

/** A service that is unavailable for a while during the rotation. */
export interface PlanOutage {
  readonly what: string;
  readonly times: number;
  readonly aboutMsEach: number;
}

/** The defaults for durations that were not measured on this cluster. They come from real Talos 1.14.1 on two cores. */
export const DEFAULT_DURATIONS: Durations = {
  rebootMs: 60_000,
  apiServerAwayMs: 40_000,
  apiServerRestartMs: 23_000,
  apiServerPauseMs: 5_000,
  applyMs: 3_000,
  workerMs: 5_000,
};

/**
 * Fills in missing measurements with the defaults. For a measured reboot, the API is assumed to be unavailable for the
 * default share of the time.
 */
export function durationsOf(measured: Partial<Durations>): Durations {
  const { rebootMs = DEFAULT_DURATIONS.rebootMs } = measured;
  const apiServerAwayMs = Math.round((rebootMs * DEFAULT_DURATIONS.apiServerAwayMs) / DEFAULT_DURATIONS.rebootMs);
  return { ...DEFAULT_DURATIONS, apiServerAwayMs, ...measured };
}

/** Which services will be unavailable, how often and for how long. */
export function outagesOf(
  context: Context,
  { restarts, reboots }: { readonly restarts: number; readonly reboots: number },
  durations: Durations,
): PlanOutage[] {
  const planes = controlPlanes(context).length;
  const alone = planes === 1;
  const server = alone ? 'the Kubernetes API' : `one of ${planes} kube-apiservers`;
  const rebooting = alone
    ? 'the Kubernetes API and etcd, while the only control plane reboots'
    : `${server} and one etcd member, while its node reboots`;
  return [
    { what: `${server}, while it restarts`, times: restarts, aboutMsEach: durations.apiServerPauseMs },
    { what: rebooting, times: reboots, aboutMsEach: durations.apiServerAwayMs },
  ].filter(({ times }) => times > 0);
}
