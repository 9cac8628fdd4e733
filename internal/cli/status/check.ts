import { type ConfigPorts, inspectDrift } from '../../operations/config/inspect.ts';
import { hasUnfinishedRotation } from '../../operations/operations.ts';
import type { CheckedStatus } from '../../operations/status/check.ts';
import type { ClusterStatus } from '../../operations/status/status.ts';
import { readRepairRecord } from '../../store/index.ts';
import { CliError } from '../cli-error.ts';
import { flag, type OptionValues, text } from '../command.ts';

const DAY_MS = 86_400_000;

/** With `--check`, the time before which no certificate may expire. */
export function expiryLimit(options: OptionValues, now: number): number | undefined {
  const days = text(options, 'expiryDays');
  if (days !== undefined && !/^\d+$/.test(days)) throw new CliError('usage', '--expiry-days must be a whole number');
  if (flag(options, 'check')) return now + Number(days ?? 30) * DAY_MS;
  if (days !== undefined) throw new CliError('usage', '--expiry-days requires --check');
  return undefined;
}

/** Adds what earlier rotations tell about the drift: retired and abandoned CAs, and pending reboots. */
export async function driftWithHistory(
  ports: ConfigPorts,
  live: ClusterStatus,
): Promise<Pick<CheckedStatus, 'drift' | 'rebootRequired'> & { readonly unapproved?: readonly string[] }> {
  const { store } = ports;
  const hasHistory = (await store.listOperations()).length > 0 || (await readRepairRecord(store)).abandoned.length > 0;
  // A node can accept an archived CA even if no operation is stored.
  const isWorthReading = live.cluster !== null || hasHistory || live.drift.length > 0;
  if ((await hasUnfinishedRotation(store)) || !isWorthReading) return { drift: live.drift, rebootRequired: [] };
  const { drift, rebootRequired, observation } = await inspectDrift(ports);
  return { drift, rebootRequired, ...(observation.unconfirmed?.length && { unapproved: observation.unconfirmed }) };
}
