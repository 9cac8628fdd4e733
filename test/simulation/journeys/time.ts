import { sleepOn, type VirtualClock } from '../../../internal/simulator/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { idle } from './idle.ts';

interface Sleeper {
  readonly at: number;
  readonly wake: () => void;
  readonly isUser: boolean;
}

export interface Time {
  /**
   * A clock for the user's command. A poll takes longer the longer nothing has changed (`idleMs`), because most of a
   * journey's processor time would otherwise go to watching blocked operations.
   */
  forUser(idleMs?: () => number): Clock;
  /** A clock for the controller, which is frozen except while a command of the user sleeps. */
  readonly background: Clock;
  /** Awaits `work`, and advances virtual time whenever it is only sleeping. Calls `onTick` after each advance. */
  during<T>(work: Promise<T>, onTick?: () => void): Promise<T>;
}

const LONGEST_TICK_MS = 1_000;
const SHORTEST_POLL_MS = 2_000;
const LONGEST_POLL_MS = 20_000;

/** Virtual time for code that also uses real files, sockets and threads. */
export function createTime(world: VirtualClock): Time {
  const sleepers = new Set<Sleeper>();
  let onSleep = (): void => undefined;

  const clockFor = (isUser: boolean, idleMs = () => 0): Clock => ({
    now: world.now,
    monotonic: world.monotonic,
    sleep: (ms, signal) =>
      sleepOn(signal, (wake) => {
        const pollMs = Math.min(SHORTEST_POLL_MS + idleMs() / 4, LONGEST_POLL_MS);
        const sleeper = { at: world.monotonic() + Math.max(ms, pollMs), wake, isUser };
        sleepers.add(sleeper);
        onSleep();
        return () => sleepers.delete(sleeper);
      }),
  });

  async function tick(): Promise<void> {
    const next = Math.min(...[...sleepers].map(({ at }) => at));
    await world.run(world.sleep(Math.min(next - world.monotonic(), LONGEST_TICK_MS)));
    for (const sleeper of [...sleepers].filter(({ at }) => at <= world.monotonic())) {
      sleepers.delete(sleeper);
      sleeper.wake();
    }
  }

  return {
    forUser: (idleMs) => clockFor(true, idleMs),
    background: clockFor(false),
    async during(work, onTick) {
      let isOver = false;
      const over = Promise.allSettled([work]).then(() => {
        isOver = true;
      });
      for (await idle(); !isOver; await idle()) {
        const { promise: slept, resolve } = Promise.withResolvers<void>();
        onSleep = resolve;
        if ([...sleepers].some(({ isUser }) => isUser)) await tick().then(onTick);
        else await Promise.race([over, slept]);
      }
      return work;
    },
  };
}
