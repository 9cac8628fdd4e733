import type { RotationPolicy } from '../../../api/v1alpha1/resources/index.ts';
import type { PolicyDecision } from '../../policy/index.ts';
import { RECENT_MS, readingAge } from '../cluster/demand.ts';
import type { PolicyContext } from './context.ts';
import { decideBehindLeaks } from './leak-hold.ts';
import type { ObservedPolicy } from './observe.ts';

const UNREAD = 'a rotation is due, and the controller has not finished reading the nodes';

/** The clusters whose readings a policy has asked for since its last decision, each with its monotonic deadline. */
export type AskedReadings = Map<string, number>;

/**
 * Decides a policy's next step. A rotation starts only on a recent reading of its cluster, so this asks for a reading
 * of each cluster whose turn has come, and returns how long to wait for them instead of a decision. A cluster that is
 * not read in time loses its turn.
 */
export async function decideOnRecentReadings(
  context: Pick<PolicyContext, 'clock' | 'demand' | 'management'>,
  observed: ObservedPolicy,
  asked: AskedReadings,
): Promise<PolicyDecision | { readonly waitMs: number }> {
  const { policy, now } = observed;
  const time = context.clock.monotonic();
  const deadlineOf = (name: string): number => asked.get(name) ?? time + RECENT_MS;
  const old = observed.clusters.filter(({ status }) => readingAge(status, now) > RECENT_MS);
  const clusters = observed.clusters.map((each) =>
    old.includes(each) && deadlineOf(each.name) <= time ? { ...each, unavailable: each.unavailable ?? UNREAD } : each,
  );
  const decision = await decideBehindLeaks(context, { ...observed, clusters });
  const unread = old.map(({ name }) => name).filter((name) => starts(policy, decision, name));
  if (unread.length === 0) {
    asked.clear();
    return decision;
  }
  for (const name of unread) {
    asked.set(name, deadlineOf(name));
    context.demand.want({ namespace: policy.metadata.namespace, name });
  }
  return { waitMs: Math.min(...unread.map(deadlineOf)) - time };
}

function starts(policy: RotationPolicy, decision: PolicyDecision, cluster: string): boolean {
  const [before, after] = [policy.status, decision.status].map(
    (status) => status?.clusters.find(({ name }) => name === cluster)?.current,
  );
  return after?.state === 'Claimed' && after.operation !== before?.operation;
}
