import type { NamedPlan } from '../../operations/plan/plan.ts';
import type { RotateRequest } from './request.ts';
import type { ShownPlan } from './rotation.ts';

/** Offers `Rolling` if the user chose no policy and the default would leave workloads on the old CA. */
export function rollingOffer(
  { given }: RotateRequest,
  pods: NamedPlan['podsToRestart'],
  start: ShownPlan['start'],
): ShownPlan['recommendation'] {
  const others = pods.filter(({ restartable, system }) => restartable && system === undefined);
  if (given.restartWorkloads !== undefined || others.length === 0) return undefined;
  return {
    question: `Also restart the other workloads (${others.length}), so that none loses API access? Recommended.`,
    start,
  };
}
