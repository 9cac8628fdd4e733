import { expect, it } from 'vitest';
import { createManualClock } from '../../test/builders/manual-clock.ts';
import { createQueue } from './queue.ts';

function setUp(
  work: (name: string, sleep: (ms: number) => Promise<void>) => Promise<number | undefined>,
  isBusy = false,
) {
  const clock = createManualClock();
  const stop = new AbortController();
  const starts: string[] = [];
  const queue = createQueue({
    clock,
    signal: stop.signal,
    concurrency: 1,
    measureLoad: () => () => isBusy,
    reconcile({ name }) {
      starts.push(`${name}@${clock.monotonic()}`);
      return work(name, (ms) => clock.sleep(ms));
    },
  });
  async function add(...names: string[]): Promise<void> {
    for (const name of names) queue.add({ namespace: 'n', name });
    await new Promise(setImmediate);
  }
  return { clock, stop, starts, add };
}

it('reconciles an object only once more when it changes several times during a reconcile', async () => {
  const { add, clock, starts } = setUp((_, sleep) => sleep(5_000).then(() => undefined));
  await add('a');
  await add('a', 'a');
  await clock.advance(60_000);
  expect(starts).toEqual(['a@0', 'a@5000']);
});

it('starts reconciling the next queued object when a reconcile has been stuck for two seconds', async () => {
  const { add, clock, starts } = setUp((name, sleep) => sleep(name === 'stuck' ? 1e9 : 100).then(() => undefined));
  await add('stuck', 'b', 'c');
  await clock.advance(60_000);
  expect(starts).toEqual(['stuck@0', 'b@2000', 'c@2100']);
});

it('does not treat a slow reconcile as stuck while the process is short of CPU, so the next object waits', async () => {
  const { add, clock, starts } = setUp((_, sleep) => sleep(9_000).then(() => undefined), true);
  await add('a', 'b');
  await clock.advance(60_000);
  expect(starts).toEqual(['a@0', 'b@9000']);
});

it('retries a failing reconcile with exponential backoff, and starts no reconcile after shutdown', async () => {
  const { add, clock, starts, stop } = setUp(() => Promise.reject(new Error('down')));
  await add('a');
  await clock.advance(4_000);
  stop.abort();
  await add('b');
  await clock.advance(60_000);
  expect(starts).toEqual(['a@0', 'a@500', 'a@1500', 'a@3500']);
});
