import { operationAbandonable, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../../api/v1alpha1/leaked-secrets.ts';
import { RUN_ANNOTATIONS } from '../../../api/v1alpha1/resources/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { entriesFor, keysInUse } from '../../engine/leaks/remember.ts';
import { isUsedBy } from '../../policy/index.ts';
import type { GoverningPolicy } from '../../rotation/keys/pair.ts';
import { continuesLeak } from '../../rotation/leaks.ts';
import { addLeaks, readLeaks } from '../../store/leaked-secrets.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { draftOperation } from '../operations.ts';
import { LOOK_AT_ALL } from '../status/status.ts';
import { readPairObjects } from './pair-objects.ts';

/** The revision that an operation rolls out, if the policy of a pair created it. */
export function revisionOf({ metadata: { annotations } }: TalosOperation): number | undefined {
  return RUN_ANNOTATIONS.checkValue in annotations ? Number(annotations[RUN_ANNOTATIONS.revision]) : undefined;
}

/** Errors: `refused` if either side may already have written with the revision that this operation loads. */
export async function checkWithdrawable(
  client: KubeClient,
  policy: GoverningPolicy,
  operation: TalosOperation,
): Promise<void> {
  const revision = revisionOf(operation) ?? 0;
  const { seeds, reports } = await readPairObjects(client, policy);
  const isWaiting = operation.spec.keyRotation?.awaitApproval === true && operationAbandonable(operation).abandonable;
  if (isWaiting && !isUsedBy(reports, seeds, revision)) return;
  throw new OperationError(
    'refused',
    `the pair ${policy.name} is switching to revision ${revision}, and objects may already depend on its key`,
    `Run this command again when ${operation.metadata.name} has completed. Nothing was changed.`,
  );
}

/**
 * Lists a member's bundle and the keys on its nodes as leaked, which makes the pair's policy replace the key. Returns the
 * entries, or none if that key is listed already.
 */
export async function declareLeak({ store, view, clock }: ClusterContext, name: string): Promise<LeakedSecret[]> {
  const bundle = secretsInBundle((await store.readState()).bundle);
  if (continuesLeak(await readLeaks(store), bundle, { name, targets: ['etcd-encryption'] })) return [];
  const { machines } = await view.observe(draftOperation(LOOK_AT_ALL, clock.now()));
  const entries = entriesFor([...bundle, ...(await keysInUse(store, view.session, machines))], { store, clock }, name);
  await addLeaks(store, entries);
  return entries;
}
