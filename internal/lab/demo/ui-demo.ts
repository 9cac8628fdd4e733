import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SETTLE_SECONDS } from '../management/set-up.ts';
import { openLab } from '../run-lab.ts';
import type { DemoOptions } from './demo.ts';

/** Runs `ichor ui` on a temporary lab until the signal aborts. Resolves with its exit code. */
export async function runUiDemo({
  program,
  controlPlanes,
  workers,
  bootSeconds,
  say,
  signal,
}: DemoOptions): Promise<number> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ichor-demo-'));
  const directory = join(folder.path, 'lab');
  await using _lab = await openLab({ directory, controlPlanes, workers, bootSeconds, talosVersion: '1.14.1' });
  if (signal?.aborted) return 0;
  say(`A simulated cluster is running in ${directory}. It is removed when you stop the demo.`);
  say(`To power off a node: npm run ichor -- lab break power-loss w1 --dir ${directory}`);
  say(`To power it on:      npm run ichor -- lab mend --dir ${directory}\n`);
  const [command = '', ...first] = program;
  const child = spawn(command, [...first, 'ui', '--dir', directory, '--settle', `${SETTLE_SECONDS}s`], {
    stdio: 'inherit',
  });
  signal?.addEventListener('abort', () => child.kill('SIGINT'), { once: true });
  const [code] = (await once(child, 'close')) as [number | null];
  return signal?.aborted ? 0 : (code ?? 1);
}
