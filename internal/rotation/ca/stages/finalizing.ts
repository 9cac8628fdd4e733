import type { Context } from '../../context.ts';
import { type Decision, waitFor, waitOut } from '../../decision.ts';
import { someNames } from '../../names.ts';
import { takeoverLeftMs } from '../../quiescence.ts';
import { allRefused, withCheckLimits } from '../../refusals.ts';
import { shownName } from '../../workloads/names.ts';
import { apidFailures } from './apid-restarted.ts';

/** Waits or blocks until every endpoint refuses client certificates from the old CAs. */
export function oldCredentialsRefused(context: Context): Decision | undefined {
  const { refusals } = context.observation;
  // An empty list of probes does not show that the old credentials are refused.
  if (refusals === undefined || refusals.length === 0)
    return waitFor({ reason: 'ProvingRefusal', message: 'verifying that the old credentials are rejected' });
  return allRefused(context, refusals);
}

/**
 * After taking over from another Ichor process in this stage, waits until that process can no longer be writing
 * kube-root-ca.crt. Its writes must end before the operation does.
 */
export function quiet(context: Context): Decision | undefined {
  const { observation, status } = context;
  const hasTakenOver = observation.watchedSince > Date.parse(status.stageStartedAt ?? '');
  const left = takeoverLeftMs(context);
  if (status.rootCaBundle === undefined || !hasTakenOver || left <= 0) return undefined;
  const message = 'waiting until writes by the previous process can no longer take effect';
  return waitOut({ reason: 'NotQuiescent', message }, left);
}

/** The part of the completion message about the CAs, including what could not be verified. */
export function outcome(context: Context): string {
  const names = context.targets.map((target) => target.name).join(', ');
  const { refusals } = context.observation;
  const apid = apidFailures(context.status.apidRestarts);
  const result = withCheckLimits(`${names}: ${outcomeOf(context)}`, refusals);
  return [result, apid, ...context.targets.map(({ afterwards }) => afterwards?.(context.observation.operation))]
    .filter(Boolean)
    .join('; ');
}

/**
 * Says that the nodes no longer use the old CAs, and names the workloads that were not restarted. Ichor verifies nodes,
 * but cannot verify what running pods have loaded.
 */
function outcomeOf({ status }: Context): string {
  const { total = 0, owners = [] } = status.staleWorkloads ?? {};
  if (total === 0 && status.rootCaBundle === undefined) return 'nothing is left on the old certificate authorities';
  const stale = total === 0 ? '' : `; workloads that were not restarted: ${someNames(owners.map(shownName), 5, total)}`;
  return `no node is left on the old certificate authorities${stale}`;
}
