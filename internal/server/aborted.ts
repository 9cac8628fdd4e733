import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError } from '@connectrpc/connect';
import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { AbortedSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import { OperationError } from '../operations/error.ts';
import { readFinishedAbort } from '../operations/finished-abort.ts';
import type { FleetCluster } from '../operations/fleet/fleet.ts';
import { stepMessage, withSelection } from './steps.ts';

/** Awaits the lookup of an operation. If an abort has removed it, the NotFound error has the detail `Aborted`. */
export async function orAborted(
  { store, selection }: FleetCluster,
  name: string,
  lookup: Promise<TalosOperation>,
): Promise<TalosOperation> {
  try {
    return await lookup;
  } catch (error) {
    if (!(error instanceof OperationError) || error.exit !== 'not-found') throw error;
    // The operation is not found even if the rest of the store is unreadable.
    const abort = await readFinishedAbort(store, name).catch(() => undefined);
    if (abort === undefined) throw error;
    const value = {
      ...abort,
      time: timestampFromMs(Date.parse(abort.time)),
      message: withSelection(abort.message, selection),
      nextSteps: abort.steps.map((step) => stepMessage(step, selection)),
    };
    throw new ConnectError(error.message, Code.NotFound, undefined, [{ desc: AbortedSchema, value }]);
  }
}
