import type { EvacuationStatus } from '../../../api/v1alpha1/index.ts';
import type { ListedMachine } from '../machines.ts';
import type { HookAnswer } from '../ports.ts';
import type { Actor } from './actor.ts';
import { EffectRefusedError } from './effect-error.ts';

/** Calls the evacuation hook once and returns its result, even a failure. The next reconcile decides how to react. */
export async function askHook(
  actor: Actor,
  { name, address, node }: ListedMachine,
  call: EvacuationStatus['call'],
): Promise<HookAnswer> {
  const { operation } = actor.observed.observation;
  const program = operation.spec.evacuationHook;
  const hook = actor.ports.evacuation;
  if (program === undefined || hook === undefined)
    throw new EffectRefusedError('this process cannot run evacuation hooks');
  const { outcome, found } = await hook.ask({
    ...{ program, call, address },
    machine: name,
    node: node?.name ?? name,
    operation: operation.metadata.name,
  });
  // Date the result at least 1 ms after this process first observed the operation. Otherwise it could be mistaken for a
  // result that an earlier process stored.
  const at = Math.max(actor.time.now(operation), actor.time.since(operation) + 1);
  return { outcome, found, at: new Date(at).toISOString() };
}
