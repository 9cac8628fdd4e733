import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { asStarted } from '../../../api/v1alpha1/resources/operation-conversion.ts';
import { admit } from '../../operations/admission/admit.ts';
import { factsOf } from '../../operations/admission/facts.ts';
import { waysOut } from '../../operations/admission/ways-out.ts';
import type { ClusterContext, ClusterView } from '../../operations/cluster-view.ts';
import { declareSharedKey, policyForKey } from '../../operations/policy/leak.ts';
import { revisionAfterLeak } from '../../rotation/keys/pair.ts';
import { isLeakResponse, lacksSourceCopy } from '../../rotation/queue.ts';
import { type KubernetesStore, parseOperation } from '../../store/kubernetes/index.ts';
import { sharedSecretProblem } from '../cluster/shared-secret.ts';
import type { ControllerContext } from '../context.ts';
import { isPendingOperation, type Obstacle } from './order.ts';
import { reusedName } from './reused-name.ts';
import { type Resolved, resolveTargets } from './source.ts';

/** What an operation starts with, or why it must not start. */
export interface Start extends Resolved {
  /** True if the engine's own preflight would find the same obstacle. */
  readonly isPreflight?: boolean | undefined;
}

/**
 * Checks an operation that has changed nothing yet. The checks of the resource run first, and then those that the CLI,
 * the UI and the controller share.
 */
export async function checkStart(
  context: ControllerContext,
  { store, view }: { readonly store: KubernetesStore; readonly view: ClusterView },
  resource: OperationResource,
): Promise<Start> {
  const { clusters, clock, settings } = context;
  const asked = parseOperation(resource);
  const shared = sharedSecretProblem(await store.readCluster(), clusters.list());
  if (shared !== undefined) return { obstacle: { reason: 'BundleUnavailable', message: shared } };
  const early =
    (await reusedName({ store, view }, resource)) ??
    (isPendingOperation(resource) ? await leaveKeyToPair({ store, view, clock }, asked) : undefined);
  if (early) return { obstacle: early };
  // The targets are fixed once the engine has run the operation.
  const isUnresolved = isPendingOperation(resource) || lacksSourceCopy(resource);
  const resolved = isUnresolved ? await resolveTargets(store, asked, clock) : {};
  if (resolved.obstacle) return resolved;
  const move = { kind: 'rotate', operation: asStarted(asked, resolved), source: resolved.bundle } as const;
  const facts = factsOf({ store, view, clock, settings });
  const refusal = await admit(move, facts);
  if (refusal === undefined) return resolved;
  const { reason, message, isPreflight } = refusal;
  return { ...resolved, isPreflight, obstacle: { reason, message, remedies: await waysOut(move, refusal, facts) } };
}

/**
 * Handles a leak response whose only target is a pair's encryption key: lists the key as leaked, so that the pair's
 * RotationPolicy replaces it, and refuses the operation.
 */
async function leaveKeyToPair(cluster: ClusterContext, operation: TalosOperation): Promise<Obstacle | undefined> {
  const isOnlyKey = isLeakResponse(operation) && targetsOfOperation(operation).join() === 'etcd-encryption';
  const policy = isOnlyKey ? await policyForKey(cluster.store) : undefined;
  if (policy === undefined) return undefined;
  await declareSharedKey(cluster, operation.metadata.name);
  const message = `the bundle is listed as leaked, and this operation has nothing more to do. ${revisionAfterLeak(policy).join(' ')}`;
  return { reason: 'KeySharedWithPair', message };
}
