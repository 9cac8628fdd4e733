import type { Clock } from '../../pkg/clock/index.ts';
import { isTalosError } from '../../pkg/talos/index.ts';
import { QUIET_MS } from '../rotation/report-text.ts';

/** Calls that fail closer together than this belong to one outage, as do all attempts of one call. */
const SAME_OUTAGE_MS = 45_000;

/** Returns the `onWaiting` of a retry. For each outage it says once what it awaits, and after a minute the last error. */
export function waitNotice(
  clock: Pick<Clock, 'monotonic'>,
  say: (line: string) => void,
  usual = 'the Kubernetes API',
): (error: Error, hasFailedBefore?: boolean, node?: string) => void {
  let lastAt = Number.NEGATIVE_INFINITY;
  let errorAt = Number.POSITIVE_INFINITY;
  return (error, hasFailedBefore = false, node = undefined) => {
    const onNode = isTalosError(error)
      ? `${node} to answer, because every control plane is needed`
      : `${usual} on ${node}`;
    const awaited = node === undefined ? usual : onNode;
    const now = clock.monotonic();
    if (!hasFailedBefore && now - lastAt > SAME_OUTAGE_MS) {
      errorAt = now + QUIET_MS;
      say(`waiting for ${awaited}`);
    } else if (now >= errorAt) {
      errorAt = Number.POSITIVE_INFINITY;
      say(`waiting for ${awaited}; last error: ${error.message}`);
    }
    lastAt = now;
  };
}
