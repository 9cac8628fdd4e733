import { listUpgraders } from '../../../pkg/kube/upgraders.ts';
import type { UpgraderReading } from '../../rotation/upgraders/model.ts';
import { hasLogs } from '../clients/capability.ts';
import { viaAny } from './kubernetes.ts';
import type { Memory, Observed, ObserveInput } from './observe.ts';

/** How long a cluster without an upgrade controller is not asked again. */
const ABSENT_MS = 60_000;

const last = new WeakMap<Memory, { readonly at: number; readonly upgraders: readonly UpgraderReading[] }>();

/** Adds the upgrade controllers to an observation. While no API server answers, the last reading stands. */
export async function observeUpgraders(
  { ports, session, memory }: ObserveInput,
  observed: Observed,
): Promise<Observed> {
  // A simulated cluster has no custom resources.
  if (!hasLogs(ports.connections)) return observed;
  const { observation } = observed;
  const now = ports.clock.monotonic();
  const known = last.get(memory);
  if (known?.upgraders.length === 0 && now - known.at < ABSENT_MS) return observed;
  const ask = observation.machines.filter(({ apiServer }) => apiServer?.known && apiServer.value.ready);
  const reading = ask.length > 0 ? await viaAny({ session, ask }, listUpgraders) : undefined;
  if (reading?.known) last.set(memory, { at: now, upgraders: reading.value });
  const upgraders = last.get(memory)?.upgraders ?? [];
  return upgraders.length === 0 ? observed : { ...observed, observation: { ...observation, upgraders } };
}
