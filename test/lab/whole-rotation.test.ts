import { join } from 'node:path';
import { expect, it } from 'vitest';
import { TARGETS } from '../../api/v1alpha1/index.ts';
import { differingTargets } from '../../pkg/bundle/index.ts';
import { bundleIn } from '../e2e/end-state.ts';
import { buildIchor, startIchor } from '../e2e/ichor-process.ts';
import { folderOf } from '../support/folder.ts';
import { output } from '../support/run.ts';

it('replaces all nine secrets of a lab with the built program, and leaves it healthy', async () => {
  await using home = await folderOf({});
  const directory = join(home.path, 'lab');
  const program = await buildIchor();
  const lab = (command: string, ...options: string[]) =>
    output(process.execPath, [program, 'lab', command, directory, ...options], { env: { HOME: home.path } });
  async function ichor(line: string) {
    const started = startIchor([...line.split(' '), '--dir', directory], { home: directory });
    expect(await started.ended, started.output()).toBe(0);
  }
  await lab('up', '--control-planes=1', '--workers=0', '--boot-seconds=0.5');
  await using _lab = { [Symbol.asyncDispose]: () => lab('down') };
  const before = await bundleIn(directory);

  await ichor('cluster rotate --all --yes --follow --settle 1s');

  expect(differingTargets(await bundleIn(directory), before)).toEqual(TARGETS);
  await ichor('cluster status --check');
});
