import { operationAbandonable, TARGETS, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { abandonableByNodes, requestDeletion } from '../../operations/delete.ts';
import { hurriedSpec, rememberEscalation } from '../../operations/escalate.ts';
import { changeSpec } from '../../operations/operations.ts';
import type { RotationRequest } from '../../operations/request.ts';
import type { RunOutcome } from '../../operations/run.ts';
import type { Invocation } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import { type RunContext, runRotation } from './run.ts';

/**
 * Ends an ordinary operation by the shortest safe way, so that a rotation after a leak can start: it is aborted while
 * that is possible, and finished otherwise. Returns nothing if the user declines.
 */
export async function endForLeak(
  invocation: Invocation,
  context: RunContext,
  operation: TalosOperation,
  request: RotationRequest,
): Promise<RunOutcome | undefined> {
  const { cluster, view, environment, output } = context;
  const { store } = cluster;
  const { name } = operation.metadata;
  const { abandonable, why } = (await abandonableByNodes(operation, view)) ?? operationAbandonable(operation);
  const targets = request.targets ?? TARGETS;
  output.say(
    [
      `Operation ${name} is in progress without --compromised. Its new secrets may have leaked too.`,
      abandonable
        ? `Ichor aborts it (${why}).`
        : `It is too late to abort it (${why}), so Ichor finishes it without waiting for clients or tokens.`,
      `Then it shows the plan for ${targets.join(', ')}.`,
    ].join('\n'),
  );
  const question = `${abandonable ? 'Abort' : 'Finish'} ${name}?`;
  if (!(await confirm(invocation, await clusterHeading(cluster), question))) return undefined;
  await changeSpec(
    store,
    name,
    abandonable ? { paused: false, previousBundle: 'Remove' } : hurriedSpec(operation, request),
  );
  await rememberEscalation(store, operation, { targets, now: environment.clock.now() });
  if (abandonable) await requestDeletion(store, name);
  return runRotation(context, name);
}
