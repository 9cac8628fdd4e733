import { create } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError } from '@connectrpc/connect';
import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { AbortedSchema, type Operation, OperationSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import { OperationError } from '../operations/error.ts';
import { readAborts, readFinishedAbort } from '../operations/finished-abort.ts';
import type { FleetCluster } from '../operations/fleet/fleet.ts';
import { pageText, stepMessage } from './steps.ts';

/** The rotations that an abort has removed, for a list. One that had changed nothing is left out. */
export async function abortedOperations(
  { store, namespace, cluster }: FleetCluster,
  existing: readonly TalosOperation[],
): Promise<Operation[]> {
  // The page must show a cluster whose store is partly unreadable.
  const aborts = await readAborts(store).catch(() => []);
  return aborts.flatMap(({ name, changes }) => {
    const [first] = changes;
    if (first === undefined || existing.some(({ metadata }) => metadata.name === name)) return [];
    const createdAt = timestampFromMs(Date.parse(first.startedAt));
    const targets = changes.map(({ target }) => target);
    return create(OperationSchema, { namespace, cluster, name, state: 'Aborted', targets, createdAt });
  });
}

/** Awaits the lookup of an operation. If an abort has removed it, the NotFound error has the detail `Aborted`. */
export async function orAborted(
  cluster: FleetCluster,
  name: string,
  lookup: Promise<TalosOperation>,
): Promise<TalosOperation> {
  try {
    return await lookup;
  } catch (error) {
    if (!(error instanceof OperationError) || error.exit !== 'not-found') throw error;
    // The operation is not found even if the rest of the store is unreadable.
    const abort = await readFinishedAbort(cluster.store, name).catch(() => undefined);
    if (abort === undefined) throw error;
    const value = {
      ...abort,
      time: timestampFromMs(Date.parse(abort.time)),
      message: pageText(abort.message, cluster),
      nextSteps: abort.steps.map((step) => stepMessage(step, cluster)),
    };
    throw new ConnectError(error.message, Code.NotFound, undefined, [{ desc: AbortedSchema, value }]);
  }
}
