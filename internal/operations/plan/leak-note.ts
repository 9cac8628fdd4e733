import { TARGETS, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../../api/v1alpha1/leaked-secrets.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import { isLeakResponse } from '../../rotation/queue.ts';

/** Warns that an ordinary rotation is no response to a leak whose secrets the bundle still holds. */
export function leakNote(
  operation: Pick<TalosOperation, 'spec'>,
  bundle: SecretsBundle,
  leaks: readonly LeakedSecret[],
): Note[] {
  const held = secretsInBundle(bundle).filter((secret) => leakedAmong(leaks, [secret]).length > 0);
  const leaked = TARGETS.filter((target) => held.some((secret) => secret.target === target));
  if (leaked.length === 0 || isLeakResponse(operation)) return [];
  return notes('risk', [
    `These secrets have leaked and are still in use: ${leaked.join(', ')}. This rotation is not a leak response.`,
    'For the command that responds to the leak, see ichor cluster status.',
  ]);
}
