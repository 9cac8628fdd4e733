import type { Activity, OnActivity } from '../../engine/activity.ts';
import type { CliEnvironment } from '../environment.ts';
import { printLine } from '../output.ts';

/** Work that is still running after this long is announced. */
export const SLOW_MS = 1_000;

/** How often a growing count of bytes gets a new line. */
export const LINE_INTERVAL_MS = 10_000;

/** Shows the work that is slow. Disposing of it ends the current activity. */
export interface ActivityDisplay extends Disposable {
  readonly onActivity: OnActivity;
}

/** Calls `show` once an activity has proved slow, and again at each interval in which it has advanced. */
export function watchActivity(
  after: CliEnvironment['after'],
  intervalMs: number,
  show: (text: string) => void,
): ActivityDisplay {
  let current: Activity | undefined;
  let timer: Disposable | undefined;

  function showAfter(ms: number, shown: string): void {
    timer = after?.(ms, () => {
      const text = current === undefined ? shown : textOf(current);
      if (text !== shown) show(text);
      showAfter(intervalMs, text);
    });
  }

  function onActivity(activity: Activity | undefined): void {
    const isSame = activity?.doing === current?.doing;
    current = activity;
    if (isSame) return;
    timer?.[Symbol.dispose]();
    if (activity !== undefined) showAfter(SLOW_MS, '');
  }

  return { onActivity, [Symbol.dispose]: () => onActivity(undefined) };
}

/** Announces slow work on standard error, so that a command's output does not depend on the speed of the link. */
export function announceActivity({ after, stderr }: Pick<CliEnvironment, 'after' | 'stderr'>): ActivityDisplay {
  return watchActivity(after, LINE_INTERVAL_MS, (text) => printLine(stderr, text));
}

/** Runs work that is announced if it is slow. It may name its own parts. */
export async function announcing<T>(
  environment: Pick<CliEnvironment, 'after' | 'stderr'>,
  doing: string,
  work: (onActivity: OnActivity) => Promise<T>,
): Promise<T> {
  using display = announceActivity(environment);
  display.onActivity({ doing });
  return await work(display.onActivity);
}

function textOf({ doing, bytes, totalBytes }: Activity): string {
  if (bytes === undefined) return `${doing}...`;
  return `${doing}: ${megabytes(bytes)}${totalBytes === undefined ? '' : ` of ${megabytes(Math.max(bytes, totalBytes))}`}...`;
}

/** Such as `1,140 MB`. */
export function megabytes(bytes: number): string {
  return `${Math.round(bytes / 1e6).toLocaleString('en-US')} MB`;
}
