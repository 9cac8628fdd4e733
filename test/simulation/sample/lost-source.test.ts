import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aNewBundle, bundleText } from '../../builders/own-bundle.ts';
import { aCaCluster, anEmptyFolder } from './ca-cluster.ts';
import { CHECK, exited, mint } from './cli-cluster.ts';
import { expectRecovery, importAfterLoss, stopAfterApplies, UNATTENDED } from './lost-directory.ts';

const NEXT = {
  ...mint.bundle().bundle,
  talos: mint.ca('talos', 3),
  bootstrapToken: (await aNewBundle()).bootstrapToken,
};

it.each([
  ['talos', 'in Accepting', 1, 1],
  ['talos,bootstrap-token', 'in Issuing', 2, 2],
])('a rotation of %s to a bundle ends on it after the directory is lost %s', async (only, _, applies, runs) => {
  const cluster = await aCaCluster(1);
  const source = join(anEmptyFolder(), 'next.yaml');
  writeFileSync(
    source,
    bundleText({ ...NEXT, ...(runs === 1 && { bootstrapToken: cluster.world.bundle.bootstrapToken }) }),
  );
  await stopAfterApplies(cluster, `cluster rotate --only ${only} --to ${source}`, applies);

  const imported = await importAfterLoss(cluster);

  expect(imported.advised).toContain(`--to ${source}`);
  if (runs === 2) {
    expect(exited(await cluster.run(`cluster status --dir ${imported.path}`))).toContain('needs a second run');
    const run = await cluster.run(`${imported.advised} ${UNATTENDED}`);
    expect(run.code, run.stdout.slice(-3_000) + run.stderr).toBe(0);
    const first = run.stdout;
    expect(first).toContain(`Run: ichor ${imported.advised}`);
    exited(await cluster.run(`${CHECK} --dir ${imported.path}`), 'check-failed');
  }
  await expectRecovery(cluster, imported);
  expect(exited(await cluster.run(`${imported.advised} ${UNATTENDED}`))).toContain('Nothing to rotate');
  expect(exited(await cluster.run(`config apply --dry-run --dir ${imported.path}`))).not.toContain('Blocked');
});
