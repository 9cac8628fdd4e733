import type { EvacuationStatus } from '../../../api/v1alpha1/index.ts';
import type { ListedMachine } from '../machines.ts';
import type { HookAnswer } from '../ports.ts';
import type { Actor } from './actor.ts';
import { EffectRefusedError } from './effect-error.ts';

/**
 * Calls the evacuation hook once. No result counts as a failure here: the next reconcile decides what to do with it.
 */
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
  // Date the result after this process's first observation, to distinguish it from a result that another process got at
  // that moment.
  const at = Math.max(actor.time.now(operation), actor.time.since(operation) + 1);
  return { outcome, found, at: new Date(at).toISOString() };
}
