import type { OperationSpec } from '../../api/v1alpha1/index.ts';
import { readReaders } from '../operations/stale/bundle-readers.ts';
import { noteText } from '../rotation/notes.ts';
import { commandFor, type OpenedTarget, type Suggesting } from './open-target.ts';

/** What to say about the readers of the bundle wherever Ichor copies it, or advises that. Its steps go first. */
export async function readerAdvice(
  invocation: Suggesting,
  target: OpenedTarget,
  spec: Pick<OperationSpec, 'rotation'> = {},
): Promise<{ readonly warnings: readonly string[]; readonly steps: readonly string[] }> {
  const { found, step } = await readReaders(target.store, spec, commandFor(invocation, target, 'config apply'));
  return { warnings: found.filter(({ rank }) => rank === 'risk').map(noteText), steps: [step ?? []].flat() };
}

/** The field `warnings` of a result, which is absent without any. */
export function warningsField(...warnings: readonly string[]): { readonly warnings?: readonly string[] } {
  return warnings.length > 0 ? { warnings } : {};
}
