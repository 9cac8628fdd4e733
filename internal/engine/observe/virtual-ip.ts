import { ADDRESS_STATUS, type TalosMachine } from '../../../pkg/talos/index.ts';
import type { TalosReading } from '../../rotation/observation.ts';
import { orAbsent } from './saved-config.ts';

const DEADLINE_MS = 10_000;

/** Whether a control plane holds one of the virtual IPs in its config. */
export async function readVirtualIp(
  client: TalosMachine,
  configured: readonly string[],
): Promise<Pick<TalosReading, 'virtualIp'>> {
  const addresses = await orAbsent(['unsupported'], client.list(ADDRESS_STATUS, { deadlineMs: DEADLINE_MS }));
  const isHeld = addresses?.some(({ metadata }) => configured.includes(metadata.id.split('/').at(-2) ?? ''));
  return { virtualIp: isHeld ? 'held' : 'standby' };
}
