import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { TARGETS } from '../../api/v1alpha1/index.ts';
import { differingTargets } from '../../pkg/bundle/index.ts';
import { bundleIn } from '../e2e/end-state.ts';
import { startIchor } from '../e2e/ichor-process.ts';
import { folderOf } from '../support/folder.ts';

it('replaces all nine secrets of a lab with the built program, and leaves it healthy', async () => {
  const home = await folderOf({});
  const directory = join(home.path, 'lab');
  async function ichor(line: string, ...more: string[]) {
    const started = startIchor([...line.split(' '), ...more], { home: home.path });
    expect(await started.ended, started.output()).toBe(0);
  }
  onTestFinished(() => ichor('lab down', directory).finally(() => home[Symbol.asyncDispose]()));
  await ichor('lab up --control-planes 1 --workers 0 --boot-seconds 0.5', directory);
  const before = await bundleIn(directory);

  await ichor('cluster rotate --all --restart-policy needed --yes --follow --settle 1s --dir', directory);

  expect(differingTargets(await bundleIn(directory), before)).toEqual(TARGETS);
  await ichor('cluster status --check --dir', directory);
});
