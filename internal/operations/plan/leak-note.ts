import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { leakedSecrets } from '../../engine/leaks/declare.ts';
import { knownLeaks, leakedInBundle } from '../../engine/leaks/exposure.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { leakedTargetsIn } from '../../rotation/leaks.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import type { ClusterContext } from '../cluster-view.ts';

/** Warns of the leaked secrets in the bundle that a rotation leaves in use, or replaces without responding to the leak. */
export async function leakNote(
  { store, view, clock }: ClusterContext,
  operation: TalosOperation,
  machines: readonly MachineObservation[],
): Promise<Note[]> {
  if (!isLeakResponse(operation)) {
    const leaked = await leakedInBundle(store);
    return notes(
      'risk',
      leaked.length > 0 && [
        `These secrets have leaked and are still in use: ${leaked.join(', ')}. This rotation is not a leak response.`,
        'For the command that responds to the leak, see ichor cluster status.',
      ],
    );
  }
  const known = await knownLeaks(store, view.session, machines);
  const declared = await leakedSecrets({ store, clock }, operation, known);
  const held = secretsInBundle((await store.readState()).bundle);
  const targets = targetsOfOperation(operation);
  const left = leakedTargetsIn(held, [...known, ...declared]).filter((target) => !targets.includes(target));
  return notes('risk', left.length > 0 && `These secrets have leaked too, and stay valid: ${left.join(', ')}.`);
}
