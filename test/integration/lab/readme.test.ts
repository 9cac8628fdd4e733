import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { openTerminal, ROOT } from '../../manual/terminal.ts';

const SMALL_LAB = '--control-planes 1 --workers 0 --boot-seconds 0.5';

/** What a command gets in addition, to answer its prompts and to end soon. */
const EXTRA = {
  'lab up': SMALL_LAB,
  'cluster rotate-ca': '--yes --follow --settle 1s',
  'cluster rotate': '--yes --follow',
  'cluster verify': '--yes --only before,after',
};

/** The `ichor` commands of a page, from its code blocks and its prose. */
function commandsIn(page: string): string[] {
  const found = page.matchAll(/^ichor [^#\n]+|(?<=`)ichor [^`]+/gm);
  return [...found].map(([command]) => command.trim());
}

it("runs the README's ichor commands in order", async () => {
  await using terminal = await openTerminal('README.md');
  await terminal.run(`ichor lab up nodes ${SMALL_LAB}`);
  await using _nodes = { [Symbol.asyncDispose]: () => terminal.run('ichor lab down nodes') };
  await terminal.run('mkdir .talos && cp nodes/talosconfig .talos/config');

  const printed: Record<string, string> = {};
  for (const command of commandsIn(readFileSync(join(ROOT, 'README.md'), 'utf8'))) {
    const words = command.split(' ').slice(1, 3).join(' ');
    printed[words] = await terminal.run(command, { name: 'lab', extra: EXTRA[words] });
  }

  expect(printed['cluster rotate']).toContain('All nine secrets were replaced');
  expect(printed['operation explain']).toMatch(/^phase +Completed/m);
});
