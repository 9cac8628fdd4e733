import type { RotationPolicy } from '../../../api/v1alpha1/resources/index.ts';
import type { PolicyDecision } from '../../policy/index.ts';
import { RECENT_MS, readingAge } from '../cluster/demand.ts';
import type { PolicyContext } from './context.ts';
import { decideBehindLeaks } from './leak-hold.ts';
import { type ObservedPolicy, observePolicy } from './observe.ts';

const UNREAD = 'a rotation is due, and the controller has not finished reading the nodes';
const POLL_MS = 250;

/**
 * Observes a policy and decides its next step. A rotation starts only on a recent reading of its cluster, so this has
 * each cluster whose turn has come read, once, and decides again. One that is not read in time loses its turn.
 */
export async function decideOnRecentReadings(
  context: PolicyContext,
  policy: RotationPolicy,
  failure: string | undefined,
): Promise<{ readonly observed: ObservedPolicy; readonly decision: PolicyDecision }> {
  const asked = new Set<string>();
  for (;;) {
    const observed = await observePolicy(context, policy);
    const old = observed.clusters.filter(({ status }) => readingAge(status, observed.now) > RECENT_MS);
    const clusters = observed.clusters.map((each) =>
      asked.has(each.name) && old.includes(each) ? { ...each, unavailable: each.unavailable ?? UNREAD } : each,
    );
    const decision = await decideBehindLeaks(context, { ...observed, clusters, failure });
    const unread = old.map(({ name }) => name).filter((name) => !asked.has(name) && starts(policy, decision, name));
    if (unread.length === 0) return { observed, decision };
    for (const name of unread) asked.add(name);
    await Promise.all(unread.map((name) => awaitReading(context, policy.metadata.namespace, name)));
  }
}

function starts(policy: RotationPolicy, decision: PolicyDecision, cluster: string): boolean {
  const [before, after] = [policy.status, decision.status].map(
    (status) => status?.clusters.find(({ name }) => name === cluster)?.current,
  );
  return after?.state === 'Claimed' && after.operation !== before?.operation;
}

async function awaitReading(
  { clusters, demand, clock, signal }: PolicyContext,
  namespace: string,
  name: string,
): Promise<void> {
  demand.want({ namespace, name });
  const until = clock.monotonic() + RECENT_MS;
  while (readingAge(clusters.get({ namespace, name })?.status, clock.now()) > RECENT_MS && clock.monotonic() < until)
    await clock.sleep(POLL_MS, signal);
}
