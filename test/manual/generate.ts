import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { blockNames, withOutputs } from './blocks.ts';
import type { Scenario } from './scenarios.ts';
import { openTerminal, ROOT } from './terminal.ts';

/** Follows a page, and returns its text as it is stored and with the output of this run. */
export async function generate({ page, follow }: Scenario): Promise<{ stored: string; fresh: string }> {
  await using terminal = await openTerminal(page);
  const outputs = await follow(terminal);
  const stored = await readFile(join(ROOT, page), 'utf8');
  const [blocks, names] = [blockNames(stored).sort().join(), Object.keys(outputs).sort().join()];
  if (blocks !== names) throw new Error(`${page} has the blocks ${blocks}, but its scenario fills ${names}`);
  return { stored, fresh: withOutputs(stored, outputs) };
}
