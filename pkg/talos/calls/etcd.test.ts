import { randomBytes } from 'node:crypto';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createEtcdCalls } from './etcd.ts';

const CONTENT = randomBytes(150 * 1024);

/** Reads a snapshot whose messages arrive this far apart, with a limit of two minutes. */
async function readWithGaps(gapMs: number): Promise<Buffer> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  async function* stream(_method: object, _request: object, _kind: object, { signal }: { signal: AbortSignal }) {
    for (let at = 0; at < CONTENT.length; at += 1024) {
      vi.advanceTimersByTime(gapMs);
      signal.throwIfAborted();
      yield { bytes: CONTENT.subarray(at, at + 1024) };
    }
  }
  const invoker = { stream, failure: (_kind: object, failure: Error) => failure };
  const etcd = createEtcdCalls({ invoker, deadlines: { streamMs: 120_000 } } as never);
  return Buffer.concat(await Array.fromAsync(etcd.snapshot()));
}

it('reads a snapshot for hours if it keeps arriving', async () => {
  expect((await readWithGaps(100_000)).equals(CONTENT)).toBe(true);
});

it('gives up on a snapshot that stalls', async () => {
  await expect(readWithGaps(130_000)).rejects.toMatchObject({ kind: 'timeout' });
});
