import { type TalosOperation, tracksOf } from '../../../api/v1alpha1/index.ts';
import { whyNotRetirable } from '../../rotation/keys/membership.ts';
import { keyContextOf } from '../../rotation/tracks.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { changeSpec, findOperation } from '../operations.ts';

/** Errors: `refused`, which is also audited, unless the control plane is lost and the others can do without it. */
export async function checkRetirable(cluster: ClusterContext, operation: TalosOperation, node: string): Promise<void> {
  const why =
    tracksOf(operation.spec).includes('keys') && operation.status.stage !== 'Done'
      ? whyNotRetirable(keyContextOf(await cluster.view.observe(operation)), node)
      : `${operation.metadata.name} is not a key rotation in progress`;
  if (why === undefined) return;
  const message = `cannot retire ${node}: ${why}`;
  await audit(cluster, operation, { machine: node, outcome: 'refused', message });
  throw new OperationError('refused', message, 'Nothing was changed.');
}

/** Requests or withdraws the retirement of a node. The engine checks again before it removes anything. Idempotent. */
export async function setRetired(
  cluster: ClusterContext,
  name: string,
  node: string,
  isRetired: boolean,
): Promise<TalosOperation> {
  const operation = await findOperation(cluster.store, name);
  const { keyRotation = {} } = operation.spec;
  if (!tracksOf(operation.spec).includes('keys')) throw new OperationError('refused', `${name} is not a key rotation`);
  const before = keyRotation.retiredNodes ?? [];
  const retiredNodes = isRetired ? [...new Set([...before, node])] : before.filter((each) => each !== node);
  const changed = await changeSpec(cluster.store, name, { keyRotation: { ...keyRotation, retiredNodes } });
  await audit(cluster, changed, {
    machine: node,
    outcome: 'ok',
    message: `retirement ${isRetired ? 'requested' : 'withdrawn'}`,
  });
  return changed;
}

/** Best effort: a failed audit write neither undoes a request nor hides the reason for a refusal. */
async function audit(
  { store, clock }: ClusterContext,
  { metadata, status }: TalosOperation,
  entry: { readonly machine: string; readonly outcome: 'ok' | 'refused'; readonly message: string },
): Promise<void> {
  const time = new Date(clock.now()).toISOString();
  await store
    .appendAudit({
      time,
      operation: metadata.name,
      stage: status.stage,
      effect: 'request-retirement',
      phase: 'after',
      ...entry,
    })
    .catch(() => undefined);
}
