import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect } from 'vitest';
import { builtIchor } from '../../support/built-ichor.ts';

/** Runs `ichor ui` on a cluster directory. */
export async function startUi(
  directory: string,
  ...options: string[]
): Promise<AsyncDisposable & { url: string; suspend(): Disposable }> {
  const child = spawn(
    process.execPath,
    [await builtIchor({ withUi: true }), 'ui', '--dir', directory, '--settle', '1s', ...options],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, USER: 'operator' },
    },
  );
  const closed = once(child, 'close');
  const [line] = await Promise.race([once(createInterface(child.stdout), 'line'), closed]);
  expect(line).toMatch(/^Open http:\/\/127\.0\.0\.1:\d+\/#token=[\w-]{43}$/);
  return {
    url: line.slice('Open '.length),
    suspend() {
      child.kill('SIGSTOP');
      return { [Symbol.dispose]: () => void child.kill('SIGCONT') };
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGINT');
      expect(await closed).toEqual([0, null]);
    },
  };
}
