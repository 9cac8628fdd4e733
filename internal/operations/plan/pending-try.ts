import { talosHas } from '../../../pkg/machineconfig/index.ts';
import { isTalosError, type TalosMachine } from '../../../pkg/talos/index.ts';

/**
 * Whether a dry-run apply could cancel the rollback of a config applied with `--mode try`. Talos 1.12 and 1.13 cancel it,
 * and show no stored config to compare with until one is stored in this boot. A config that has changed since boot
 * without being stored is the only sign.
 */
export async function mayCancelTry(client: Pick<TalosMachine, 'configuration'>, tag: string): Promise<boolean> {
  if (!talosHas(tag, 'dryRunEndsTrial') || Number((await client.configuration('active')).version) <= 1) return false;
  try {
    await client.configuration('persistent');
    return false;
  } catch (error) {
    if (isTalosError(error, 'not-found')) return true;
    throw error;
  }
}
