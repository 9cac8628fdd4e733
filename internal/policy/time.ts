import { Cron } from 'croner';
import type { RotationPolicySpec } from '../../api/v1alpha1/resources/index.ts';

const UNIT_MS: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 };

/** The length of a duration that the schema has accepted. */
export function durationMs(text: string): number {
  return [...text.matchAll(/(\d+)([dhms])/g)].reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (UNIT_MS[unit] ?? 0),
    0,
  );
}

export function timestamp(time: number): string {
  return new Date(time).toISOString();
}

/** The first time after `time` that matches a cron expression. Throws if the expression is invalid. */
export function nextOpening(schedule: string, timezone: string, time: number): number | undefined {
  // croner takes anything with a colon for a single date.
  if (schedule.includes(':')) throw new TypeError('expected minute, hour, day of month, month and day of week');
  return new Cron(schedule, { timezone, mode: '5-part' }).nextRun(new Date(time))?.getTime();
}

/** `time` itself if a maintenance window is open then, or else when the next one opens. */
export function firstOpenTime(
  { windows = [], timeZone }: Pick<RotationPolicySpec, 'windows' | 'timeZone'>,
  time: number,
): number {
  if (windows.length === 0) return time;
  const openings = windows.map(
    ({ schedule, duration }) =>
      nextOpening(schedule, timeZone, time - durationMs(duration)) ?? Number.POSITIVE_INFINITY,
  );
  return Math.max(time, Math.min(...openings));
}
