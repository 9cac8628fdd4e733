import type { Reason } from '../../../api/v1alpha1/index.ts';
import { DEFAULT_SETTINGS, isKnown } from '../../rotation/context.ts';
import { SETTLE_RECHECK_MS } from '../../rotation/decision.ts';
import { contextOf } from '../../rotation/tracks.ts';
import type { ApplyRequest } from './draft-repair.ts';
import { type ApplyPlan, planConfigApply, type RepairPorts } from './plan-repair.ts';

/** The refusals that rest on what kubelets have reported. After a restore of etcd, those reports are the snapshot's. */
const REPORTED: readonly Reason[] = ['NodeNotReady', 'ControlPlanePodNotReady', 'KubeletCertificatePending'];

/** How a wait is announced and ended. */
export interface Patience {
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/**
 * Plans a repair. While only the kubelets' reports keep it from starting, plans it again, for as long as a running
 * operation would wait for them.
 */
export async function planOnceReported(
  ports: RepairPorts,
  request: ApplyRequest,
  { signal, say }: Patience,
): Promise<ApplyPlan> {
  const { clock } = ports;
  const { graceMs } = DEFAULT_SETTINGS;
  let plan = await planConfigApply(ports, request);
  if (!awaitsKubelets(plan)) return plan;
  say(`Waiting up to ${graceMs / 60_000} minutes for the kubelets to report: ${plan.blocked?.message}`);
  const deadline = clock.monotonic() + graceMs;
  while (awaitsKubelets(plan) && clock.monotonic() < deadline) {
    await clock.sleep(SETTLE_RECHECK_MS, signal);
    plan = await planConfigApply(ports, request);
  }
  return plan;
}

/** A node that does not answer is off rather than slow, so the refusal does not wait for it. */
function awaitsKubelets({ refusedFor, observation }: ApplyPlan): boolean {
  return REPORTED.some((reason) => reason === refusedFor) && contextOf(observation).observation.machines.every(isKnown);
}
