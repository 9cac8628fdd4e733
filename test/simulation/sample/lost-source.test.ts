import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aNewBundle, bundleText } from '../../builders/own-bundle.ts';
import { aCaCluster, anEmptyFolder } from './ca-cluster.ts';
import { exited, mint } from './cli-cluster.ts';
import { expectRecovery, importAfterLoss, stopAfterApplies, UNATTENDED } from './lost-directory.ts';

const NEXT = {
  ...mint.bundle().bundle,
  talos: mint.ca('talos', 3),
  bootstrapToken: (await aNewBundle()).bootstrapToken,
};

it.each([
  ['talos', 'in Accepting', 1, 1],
  ['talos,bootstrap-token', 'in Issuing', 2, 2],
])(
  'ichor cluster rotate --only %s --to reaches the given bundle after the directory is lost %s',
  async (only, _, applies, rotations) => {
    const cluster = await aCaCluster(1);
    const source = join(anEmptyFolder(), 'next.yaml');
    writeFileSync(
      source,
      bundleText({ ...NEXT, ...(rotations === 1 && { bootstrapToken: cluster.world.bundle.bootstrapToken }) }),
    );
    await stopAfterApplies(cluster, `cluster rotate --only ${only} --to ${source}`, applies);

    const imported = await importAfterLoss(cluster);

    expect(imported.advised).toContain(`--to ${source}`);
    await expectRecovery(cluster, imported);
    expect(exited(await cluster.run(`${imported.advised} ${UNATTENDED}`))).toContain('Nothing to rotate');
    expect(exited(await cluster.run(`config apply --dry-run --dir ${imported.path}`))).not.toContain('Blocked');
  },
);

it('ichor cluster rotate --to reads a piped bundle only once, even if it takes two rotations to reach that bundle', async () => {
  const cluster = await aCaCluster(1, {}, { stdin: bundleText(NEXT) });
  const line = 'cluster rotate --only bootstrap-token --to -';
  await stopAfterApplies(cluster, line, 1);
  const { path } = await importAfterLoss(cluster);

  const run = await cluster.run(`${line} --dir ${path} ${UNATTENDED}`);

  expect(exited(run) + run.stderr).toContain('Starting the rotation to your bundle');
  expect(cluster.configs()).toEqual([expect.stringContaining(NEXT.bootstrapToken.expose())]);
});
