import { TARGETS, type TalosOperation, type Target } from '../../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../../api/v1alpha1/leaked-secrets.ts';
import { RUN_ANNOTATIONS } from '../../../api/v1alpha1/resources/index.ts';
import { declareLeak } from '../../engine/leaks/declare.ts';
import { type GoverningPolicy, pairPolicy, targetsBesideKey } from '../../rotation/keys/pair.ts';
import type { ClusterStore } from '../../store/index.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { draftOperation } from '../operations.ts';
import { type RotationRequest, specOf } from '../request.ts';
import { LOOK_AT_ALL } from '../status/observe-nodes.ts';

/** The revision number of the key that an operation rolls out, if the policy of a pair created the operation. */
export function revisionOf({ metadata: { annotations } }: TalosOperation): number | undefined {
  return RUN_ANNOTATIONS.checkValue in annotations ? Number(annotations[RUN_ANNOTATIONS.revision]) : undefined;
}

/** The policy that replaces the encryption key after a leak, if the cluster is in a pair and the key is a target. */
export async function policyForKey(
  store: ClusterStore,
  targets: readonly Target[] = TARGETS,
): Promise<GoverningPolicy | undefined> {
  return targets.includes('etcd-encryption') ? pairPolicy(await store.policies?.()) : undefined;
}

/**
 * For a leak response on a cluster of a pair, drops the shared encryption key from the targets if there are others. The
 * pair's policy replaces that key.
 */
export async function withoutSharedKey(store: ClusterStore, request: RotationRequest): Promise<RotationRequest> {
  const { targets, rotation } = request;
  if (!rotation?.compromised || targets === undefined || !(await policyForKey(store, targets))) return request;
  return { ...request, targets: targetsBesideKey(targets) ?? targets };
}

/**
 * Marks the bundle and the nodes' keys of one cluster of a pair as leaked, which makes the pair's policy replace the
 * shared encryption key. Returns the new entries, or none if that key is already marked.
 */
export async function declareSharedKey(cluster: ClusterContext, name: string): Promise<LeakedSecret[]> {
  const { view, clock } = cluster;
  const { machines } = await view.observe(draftOperation(LOOK_AT_ALL, clock.now()));
  const spec = specOf({ command: 'rotate', targets: ['etcd-encryption'], rotation: { compromised: true } });
  const draft = draftOperation(spec, clock.now());
  return declareLeak(cluster, { ...draft, metadata: { ...draft.metadata, name } }, { session: view.session, machines });
}
