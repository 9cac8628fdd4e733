import { talosHas } from '../../../pkg/machineconfig/index.ts';
import type { TalosMachine } from '../../../pkg/talos/index.ts';
import { readStoredConfig } from '../../engine/observe/saved-config.ts';

/**
 * Whether a dry-run apply could cancel the pending rollback of a `--mode try` config, as it does up to Talos 1.13. From
 * 1.12 a node shows no stored config until it stores one in this boot, so until then any config change since boot
 * counts as a possible trial.
 */
export async function mayCancelTry(client: TalosMachine, tag: string): Promise<boolean> {
  if (!talosHas(tag, 'dryRunEndsTrial')) return false;
  const { config, version } = await client.configuration('active');
  return Number(version) > 1 && (await readStoredConfig(client)) !== config.expose();
}
