import type { RetireRequest, TalosOperation } from '../../../../api/v1alpha1/index.ts';
import { type Context, controlPlanes } from '../../../rotation/context.ts';
import { remainsOf, whyNotRetirable } from '../../../rotation/membership/retire.ts';
import { isFulfilled, retireRequests } from '../../../rotation/membership/retirements.ts';
import { rebootsControlPlanes } from '../../../rotation/track.ts';
import { contextOf } from '../../../rotation/tracks.ts';
import type { ClusterContext } from '../../cluster-view.ts';
import { OperationError } from '../../error.ts';
import { changeSpec, findOperation } from '../../operations.ts';
import { auditRequest } from './audit.ts';

/** The consequences of retiring a control plane now. */
export interface Retirement {
  readonly request: RetireRequest;
  /** Whether the node has already left etcd and Kubernetes. If so, only the choice about a replacement is stored. */
  readonly isGone: boolean;
  /** The number of etcd members without this node. */
  readonly remaining: number;
  /** Without a replacement, a reboot in this operation would stop etcd. */
  readonly interruptsApi: boolean;
}

/**
 * Plans the removal of a control plane. Errors: `refused` unless it is lost and the others can do without it. A refusal
 * is added to the audit trail.
 */
export async function planRetirement(
  cluster: ClusterContext,
  operation: TalosOperation,
  name: string,
): Promise<Retirement> {
  const found =
    operation.status.stage === 'Done'
      ? `${operation.metadata.name} is complete`
      : retirementOf(contextOf(await cluster.view.observe(operation)), name);
  if (typeof found !== 'string') return found;
  const message = `cannot retire ${name}: ${found}`;
  await auditRequest(cluster, operation, { effect: 'request-retirement', machine: name, outcome: 'refused', message });
  throw new OperationError('refused', message, 'Nothing was changed.');
}

/** The retirement, or why there can be none. */
function retirementOf(context: Context, name: string): Retirement | string {
  const { operation } = context.observation;
  const why = whyNotRetirable(context, { name });
  if (why !== undefined) return why;
  const { member, hasNode, remaining } = remainsOf(context, { name });
  const isGone = member === undefined && !hasNode;
  const request = { name, ...(member && { memberID: member.id }) };
  const planes = controlPlanes(context).map((plane) => plane.name);
  const wasRetired = isFulfilled(operation, request);
  // If the node was removed by hand, an even number of control planes is the only sign that one is missing.
  if (isGone && !wasRetired && planes.length % 2 === 1) return `it is not a control plane (${planes.join(', ')})`;
  if (wasRetired && hasNode) return `it is no longer an etcd member; run kubectl delete node ${name}`;
  const interruptsApi = remaining === 2 && context.stage !== 'Finalizing' && rebootsControlPlanes(context);
  return { request, isGone, remaining, interruptsApi };
}

/**
 * Stores the request to retire a node, or withdraws it if `request` is `undefined`. The engine checks again before it
 * removes anything. Idempotent.
 */
export async function setRetired(
  cluster: Pick<ClusterContext, 'store' | 'clock'>,
  operationName: string,
  node: string,
  request: RetireRequest | undefined,
): Promise<TalosOperation> {
  const operation = await findOperation(cluster.store, operationName);
  const { spec } = operation;
  const earlier = retireRequests(operation).find(({ name }) => name === node);
  const others = (spec.retiredNodes ?? []).filter(({ name }) => name !== node);
  // The other field may name the node too, and would keep a withdrawn request in force.
  const names = spec.keyRotation?.retiredNodes?.filter((name) => name !== node);
  const changed = await changeSpec(cluster.store, operationName, {
    retiredNodes: request ? [...others, request] : others,
    ...(names && { keyRotation: { ...spec.keyRotation, retiredNodes: names } }),
  });
  if (request === undefined && earlier === undefined) return changed;
  const message = `retirement ${request ? 'requested' : 'withdrawn'}${request?.replace ? ', with a replacement' : ''}`;
  await auditRequest(cluster, changed, { effect: 'request-retirement', machine: node, outcome: 'ok', message });
  return changed;
}
