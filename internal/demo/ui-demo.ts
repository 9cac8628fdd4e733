import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shellQuote } from '../../pkg/files/index.ts';
import { openLab } from '../lab/run-lab.ts';
import type { DemoOptions } from './demo.ts';

/** Runs a temporary lab with the controller, and prints the link to its web UI. Resolves when the signal aborts. */
export async function runUiDemo(options: DemoOptions & { readonly signal: AbortSignal }): Promise<void> {
  const { program, controlPlanes, workers, bootSeconds, say, signal } = options;
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ichor-demo-'));
  const directory = join(folder.path, 'lab');
  say('Starting a simulated cluster and "ichor controller".');
  const size = { controlPlanes, workers, bootSeconds };
  await using open = await openLab({ ...size, directory, talosVersion: '1.14.1', controller: { program } });
  if (signal.aborted) return;
  say(`\nOpen ${open.lab.status().controller?.ui}\n`);
  say(`To power off a node: npm run ichor -- lab break power-loss w1 --dir ${shellQuote(directory)}`);
  say(`To power it on:      npm run ichor -- lab mend --dir ${shellQuote(directory)}`);
  say('Press Ctrl-C to stop the demo and remove the cluster.');
  await Promise.race([once(signal, 'abort'), open.ended]);
}
