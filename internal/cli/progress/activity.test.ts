import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { aCliEnvironment } from '../../../test/builders/cli.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import { anObservation } from '../../../test/builders/rotation.ts';
import { act } from '../../rotation/decision.ts';
import { createOutput } from '../output.ts';
import { announceActivity } from './activity.ts';
import { createProgress } from './follow.ts';
import { createStorageTime } from './storage-time.ts';

const snapshot = (bytes: number) => ({ doing: 'reading a snapshot', bytes, totalBytes: 140e6 });

function after(ms: number, callback: () => void): Disposable {
  const timer = setTimeout(callback, ms);
  return { [Symbol.dispose]: () => clearTimeout(timer) };
}

describe('slow work', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it('is announced with its bytes while it advances, and quick work is not', () => {
    const { environment, printed } = aCliEnvironment();
    const { onActivity } = announceActivity({ ...environment, after });

    for (const [activity, ms] of [
      [{ doing: 'reading the nodes' }, 900],
      [snapshot(5e6), 1_000],
      [snapshot(60e6), 30_000],
      [undefined, 30_000],
    ] as const) {
      onActivity(activity);
      vi.advanceTimersByTime(ms);
    }

    expect(printed).toEqual({
      stdout: '',
      stderr: 'reading a snapshot: 5 MB of 140 MB...\nreading a snapshot: 60 MB of 140 MB...\n',
    });
  });

  it.each([false, true])('of a rotation is shown before it ends (terminal: %s)', (isTerminal) => {
    const { environment, printed } = aCliEnvironment({ isTerminal });
    const progress = createProgress(createOutput(environment, 'text'), createManualClock(), {}, undefined, after);
    const observation = anObservation();
    const decision = act({ kind: 'check-storage' }, 'VerifyingKeys', 'check every object');

    progress.onEffect({ operation: observation.operation, observation, decision });
    progress.onActivity(snapshot(7e6));
    vi.advanceTimersByTime(1_000);
    progress.end();

    expect(printed.stdout).toMatch(/check every object.*7 MB of 140 MB/s);
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe('the time left in scans and rewrites', () => {
  it("follows a rewrite that is slower than the plan's figure", () => {
    const time = createStorageTime({ passMs: 20_000 });

    expect(time.leftMs({ scans: 0, passes: 2 }, true, 0)).toBe(40_000);
    expect(time.leftMs({ scans: 0, passes: 1.75 }, true, 60_000)).toBe(7 * 60_000);
  });

  it('follows the bytes of a snapshot', () => {
    const time = createStorageTime({ scanMs: 5_000 });

    time.onActivity(snapshot(0), 0);
    time.onActivity(snapshot(70e6), 50_000);

    expect(time.leftMs({ scans: 3, passes: 0 }, false, 50_000)).toBe(250_000);
  });
});
