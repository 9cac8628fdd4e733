import type { CommandText, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { lacksWayBack, NO_WAY_BACK, reportsNoWayBack } from '../../rotation/ca/way-back.ts';
import type { OwnCa } from '../../rotation/observation.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readOwnCa } from '../../store/own-ca.ts';
import { OperationError } from '../error.ts';

/** Whether an acknowledgement would now lock everyone out of the controller's own cluster. */
export async function wouldLockOut(store: ClusterStore, operation: TalosOperation): Promise<boolean> {
  return lacksWayBack({ operation, ownCa: await ownCaOf(store, operation) });
}

/** Refuses such an acknowledgement. Errors: `refused`. */
export async function checkWayBack(
  store: ClusterStore,
  operation: TalosOperation,
  commandText: CommandText,
): Promise<void> {
  if (!(await wouldLockOut(store, operation))) return;
  const command = (words: string): string => commandText(words.split(' '));
  const advice = [
    `An administrator saves the credentials and completes the hand-off with: ${command('cluster credentials --acknowledge --merge')}`,
    `Or an administrator exports the bundle first, and stores the file outside the cluster: ${command('cluster bundle-export')}`,
    'The old credentials still work.',
  ];
  throw new OperationError('refused', NO_WAY_BACK, advice.join('\n'));
}

/** The controller's finding counts too, for a user who may not read the bundle or cannot recognise the cluster. */
async function ownCaOf(store: ClusterStore, operation: TalosOperation): Promise<OwnCa | undefined> {
  if (store.isInside === undefined) return undefined;
  const reported = reportsNoWayBack(operation.status) ? { isExported: false } : undefined;
  try {
    await store.readState();
    return (await readOwnCa(store, operation)) ?? reported;
  } catch (error) {
    if (isKubeError(error, 'forbidden')) return reported;
    throw error;
  }
}
