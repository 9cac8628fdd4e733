import type { Target } from '../../../api/v1alpha1/index.ts';
import type { HeldSecret } from '../leaks.ts';
import type { History, SecretChange } from './changes.ts';
import { relation, replacementOf, usedValues } from './order.ts';

/** A change of the secret that a node signs or encrypts with. */
export interface Switch {
  readonly target: Target;
  readonly from: string | undefined;
  readonly to: string;
}

/** The fingerprint by which the history names a secret. */
export function recordedValue(secret: HeldSecret | undefined): string | undefined {
  return secret?.certificate ?? secret?.fingerprint;
}

/** The value of a secret that a config issues or writes with. */
export function valueInUse(held: readonly HeldSecret[], target: Target): string | undefined {
  return recordedValue(held.find((each) => each.target === target && !each.isReadOnly));
}

/** How a change of a node's config changes the secrets that it works with. */
export function switchesOf(before: readonly HeldSecret[], after: readonly HeldSecret[]): Switch[] {
  return [...new Set(after.map(({ target }) => target))].flatMap((target) => {
    const [from, to] = [valueInUse(before, target), valueInUse(after, target)];
    return to === undefined || to === from ? [] : { target, from, to };
  });
}

/**
 * Whether a change on a node brings back a replaced secret. `running` are the changes of the operation, which may be
 * rolled back until they are final. `undefined` if the history does not say.
 */
export function isRevival(history: History, running: History, { target, from, to }: Switch): boolean | undefined {
  // A rollback returns a node to what it had before the operation, even if an earlier rotation had replaced that.
  const isUndone = (each: SecretChange): boolean => each.target === target && each.from === to && each.to === from;
  const isFinal = usedValues([...history, ...running].filter(isUndone)).size > 0;
  if (running.some(isUndone) && !isFinal) return false;
  if (replacementOf(history, target, to) !== undefined) return true;
  if (from === undefined || relation(running, target, to, from) !== 'unknown') return false;
  const order = relation(history, target, to, from);
  return order === 'unknown' ? undefined : order === 'store-is-behind';
}
