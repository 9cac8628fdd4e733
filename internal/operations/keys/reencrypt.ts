import { createIdentities } from '../../engine/index.ts';
import { reencryptUnreadable, type UnreadableObject } from '../../engine/keys/reencrypt.ts';
import { everyNodeRead } from '../../rotation/keys/gates.ts';
import { keyContextOf } from '../../rotation/tracks.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { draftOperation } from '../operations.ts';
import { specOf } from '../request.ts';

/** Repairs the objects that were written under a retired key. Errors: `unreachable` unless every control plane answers. */
export async function reencryptObjects(
  { store, view, clock, onActivity }: ClusterContext,
  { dryRun }: { readonly dryRun: boolean },
): Promise<UnreadableObject[]> {
  await view.controlPlanes();
  const context = keyContextOf(await view.observe(draftOperation(specOf({ command: 'rotate-key' }), clock.now())));
  const unread = everyNodeRead(context);
  if (unread !== undefined) throw new OperationError('unreachable', unread.message, 'Nothing was changed.');
  const dialer = { session: view.session, context, ports: { store, onActivity }, identities: createIdentities(clock) };
  return reencryptUnreadable(dialer, dryRun);
}
