import assert from 'node:assert/strict';
import { describe, it, onTestFinished, vi } from 'vitest';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { createRealClock } from './real-clock.ts';

describe('the real-time clock of a lab', () => {
  it('runs scheduled events in time order, and calls onEvent after each', () => {
    // Use fake timers. With real ones, a pause between scheduling the two events could change which is due first.
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const clock = createRealClock(createSystemClock());
    const happened: string[] = [];
    clock.onEvent = () => happened.push('told');

    clock.schedule(20, () => happened.push('second'));
    clock.schedule(1, () => happened.push('first'));
    vi.advanceTimersByTime(20);

    assert.deepEqual(happened, ['first', 'told', 'second', 'told']);
  });

  it('does not run an event that was cancelled', async () => {
    const clock = createRealClock(createSystemClock());
    let happened = false;

    clock.schedule(5, () => {
      happened = true;
    })();
    await clock.sleep(15);

    assert.equal(happened, false);
  });

  it('moves wall-clock time but not monotonic time when a clock jump is simulated', () => {
    const clock = createRealClock({ now: () => 1_000, monotonic: () => 50, sleep: async () => undefined });

    clock.jump(3_600_000);

    assert.deepEqual([clock.now(), clock.monotonic()], [3_601_000, 0]);
  });

  it('rejects pending sleeps and runs no more events once it is stopped', async () => {
    const clock = createRealClock(createSystemClock());
    let happened = 0;
    clock.schedule(5, () => {
      happened += 1;
    });
    const sleeping = clock.sleep(1_000);

    clock.stop();
    clock.schedule(1, () => {
      happened += 1;
    });

    await assert.rejects(sleeping, { message: 'the clock was stopped' });
    await createSystemClock().sleep(15);
    assert.equal(happened, 0);
  });

  it('rejects a sleep with the abort reason when its signal is aborted', async () => {
    const clock = createRealClock(createSystemClock());
    const leaving = new AbortController();
    const sleeping = clock.sleep(1_000, leaving.signal);

    leaving.abort(new Error('enough'));

    await assert.rejects(sleeping, { message: 'enough' });
  });
});
