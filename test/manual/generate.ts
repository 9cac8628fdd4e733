import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { blockNames, withOutputs } from './blocks.ts';
import type { Scenario } from './scenarios.ts';
import { takeScreenshot, withDigest } from './screenshot.ts';
import { openTerminal, ROOT } from './terminal.ts';

interface Generated {
  readonly stored: string;
  /** The documentation page's text, updated with the command output of this run. */
  readonly fresh: string;
  readonly png?: Uint8Array;
}

/** Runs the commands of a documentation page on a lab. */
export async function generate({ page, follow, screenshot }: Scenario): Promise<Generated> {
  await using terminal = await openTerminal(page);
  const outputs = await follow(terminal);
  const stored = await readFile(join(ROOT, page), 'utf8');
  const [blocks, names] = [blockNames(stored).sort().join(), Object.keys(outputs).sort().join()];
  if (blocks !== names) throw new Error(`${page} has the blocks ${blocks}, but its scenario fills ${names}`);
  const fresh = withOutputs(stored, outputs);
  if (screenshot === undefined) return { stored, fresh };
  const { png, digest } = await takeScreenshot(join(terminal.home, 'prod'));
  return { stored, fresh: withDigest(fresh, digest), png };
}
