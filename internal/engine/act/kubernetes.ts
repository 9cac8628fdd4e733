import { deleteAggregatorAuth } from '../../../pkg/kube/index.ts';
import { viaAny } from '../observe/kubernetes.ts';
import type { Actor } from './actor.ts';
import { EffectRefusedError } from './effect-error.ts';

/**
 * Deletes the ConfigMap extension-apiserver-authentication if it still has the observed UID, so a recreated one is
 * kept.
 */
export async function resetAuthentication(actor: Actor, uid: string): Promise<void> {
  await viaPlanes(actor, (client) => deleteAggregatorAuth(client, uid));
}

/** Runs `work` through the first API server that answers. */
export async function viaPlanes<T>(actor: Actor, work: Parameters<typeof viaAny<T>>[1]): Promise<T> {
  const ask = actor.observed.machines.filter((each) => each.role === 'controlplane');
  const reading = await viaAny({ session: actor.session, ask }, work);
  if (!reading.known) throw new EffectRefusedError(reading.message);
  return reading.value;
}
