import type { Context } from '../../context.ts';
import { type Decision, waitFor } from '../../decision.ts';
import { hold, unreadable } from '../../hold.ts';
import { someNames } from '../../names.ts';

/** The most pods that a message names. */
const NAMED_PODS = 3;

/**
 * Waits until Talos has renewed the Secrets of `talos.dev` ServiceAccounts. Talos can miss a Secret
 * (siderolabs/talos#11569), and the programs that use it would lose access in Dropping.
 */
export function talosAccessRenewed(context: Context): Decision | undefined {
  const reading = context.observation.kubernetes.talosAccess;
  if (reading === undefined)
    return waitFor({ reason: 'RenewingTalosAccess', message: 'reading the Secrets of talos.dev ServiceAccounts' });
  if (!reading.known) return unreadable(context, 'talos.dev ServiceAccounts', reading);
  const old = context.material.talos?.old.fingerprint;
  const stale = reading.value.filter((access) => access.issuer !== undefined && access.issuer === old);
  if (stale.length === 0) return undefined;
  const names = stale.map(({ name, pods }) =>
    pods.length === 0 ? name : `${name} (used by ${someNames(pods, NAMED_PODS)})`,
  );
  const message = `Secrets with a certificate of the old Talos CA: ${names.join(', ')}; waiting for Talos to renew them`;
  return hold(context, { reason: 'RenewingTalosAccess', message });
}
