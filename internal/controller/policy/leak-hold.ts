import { decidePolicy } from '../../policy/decide.ts';
import type { PolicyDecision, PolicyObservation } from '../../policy/model.ts';
import { awaitsResponse } from '../../rotation/leaks.ts';
import { openKubernetesStore } from '../../store/kubernetes/index.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import type { ControllerContext } from '../context.ts';

const HELD = 'a leak has just been declared, and its response goes first';

/**
 * Decides a policy's next step, but starts no rotation between the declaration of a leak and its response. The list of
 * leaks is read only for a cluster whose turn has come. A pair's policy is exempt, because it is part of the response.
 */
export async function decideBehindLeaks(
  context: Pick<ControllerContext, 'management'>,
  observed: PolicyObservation,
): Promise<PolicyDecision> {
  const decision = decidePolicy(observed);
  const { policy, clusters, now } = observed;
  if (policy.spec.etcdEncryption?.deterministic !== undefined) return decision;
  for (const { name, unavailable } of clusters) {
    if (unavailable || !decision.actions.some(({ kind, cluster }) => kind === 'create' && cluster === name)) continue;
    const store = openKubernetesStore(context.management, { namespace: policy.metadata.namespace, name });
    // One unreadable list must not stop the policy's other clusters. The operation reports it.
    if (!awaitsResponse(await readLeaks(store).catch(() => []), now)) continue;
    const held = clusters.map((each) => (each.name === name ? { ...each, unavailable: HELD } : each));
    return decideBehindLeaks(context, { ...observed, clusters: held });
  }
  return decision;
}
