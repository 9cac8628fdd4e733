import type { Remedies } from '../../../api/v1alpha1/index.ts';
import { withProxyAdvice } from '../../../pkg/net/index.ts';
import type { Decision } from '../../rotation/decision.ts';
import type { Observation } from '../../rotation/observation.ts';
import { remediesOf } from '../../rotation/remedies/index.ts';

/** The remedies for a decision. The first names the proxy of a failed connection, which the pure core knows nothing of. */
export function reportedRemedies(decision: Decision, observation: Observation): Remedies | undefined {
  const [first, ...others] = remediesOf(decision, observation) ?? [];
  return first && [{ ...first, description: withProxyAdvice(first.description, decision.message) }, ...others];
}
