import { TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { connectManagement, objectsOf } from '../../store/kubernetes/index.ts';
import type { Invocation } from '../command.ts';
import { confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import type { UnusableOperationError } from './unusable-operation.ts';

/**
 * Deletes a TalosOperation that cannot start, as kubectl would. If it has started meanwhile, its finalizer leaves the
 * abort to the controller.
 */
export async function withdrawOperation(
  invocation: Invocation,
  { operation, source }: UnusableOperationError,
): Promise<ExitName> {
  const { name, namespace } = operation.metadata;
  using management = await connectManagement(source);
  const heading = `Namespace ${namespace} (context ${management.context})`;
  if (!(await confirm(invocation, heading, `Delete the operation ${name}, which has not started?`))) return 'declined';
  const operations = objectsOf(management.client, TALOS_OPERATION, namespace);
  await operations.delete(name);
  const deleted = (await operations.get(name)) === undefined;
  await invocation.output.result(
    { operation: name, deleted },
    `${name} ${deleted ? 'deleted' : 'is marked for deletion'}`,
  );
  return 'ok';
}
