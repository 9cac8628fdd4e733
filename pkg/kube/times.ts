/**
 * Kubernetes has two timestamp formats: `Time` with whole seconds, and `MicroTime` with six decimals (Leases and event
 * times). It rejects a serialized `Date` as a `MicroTime` with a 400. This module converts both formats to and from the
 * milliseconds that Ichor uses elsewhere.
 */

const TIME = /^(\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2})(?:\.(\d{1,9}))?(Z|[+-]\d{2}:\d{2})$/;

/** Formats a `Time`, such as `2026-11-05T12:00:00Z`. Milliseconds are truncated, as in Kubernetes. */
export function toTime(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19)}Z`;
}

/** Formats a `MicroTime`, such as `2026-11-05T12:00:00.250000Z`. */
export function toMicroTime(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 23)}000Z`;
}

/**
 * Parses either format to ms since the epoch, truncating smaller digits. Returns `undefined` for `null`, `undefined`
 * and the empty string, which Kubernetes uses for "never". Throws a RangeError for anything else that is not RFC 3339.
 */
export function parseTime(text: string | null | undefined): number | undefined {
  if (text === undefined || text === null || text === '') return undefined;
  const known = parsed.get(text);
  if (known !== undefined) return known;
  const match = TIME.exec(text);
  const ms = match === null ? Number.NaN : Date.parse(withMilliseconds(match));
  if (Number.isNaN(ms)) throw new RangeError(`"${text}" is not an RFC 3339 time`);
  if (parsed.size >= REMEMBERED) parsed.clear();
  parsed.set(text, ms);
  return ms;
}

/**
 * The size at which the cache of parsed timestamps is cleared. The cache exists because each read of a cluster returns
 * mostly the same timestamps.
 */
const REMEMBERED = 5_000;
const parsed = new Map<string, number>();

function withMilliseconds([, seconds, fraction = '', zone]: RegExpExecArray): string {
  return `${seconds}.${fraction.padEnd(3, '0').slice(0, 3)}${zone}`;
}
