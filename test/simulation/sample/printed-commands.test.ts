import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aCaCluster, anEmptyFolder } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

const ROTATE = 'cluster rotate-ca --ca talos --yes';

it('exports with the printed command after each of two rotations', async () => {
  const { ichor } = await aCaCluster(1);

  for (let round = 0; round < 2; round++) {
    const summary = exited(await ichor('cluster rotate --only talos-token --yes'));
    exited(await ichor(/ichor (cluster bundle-export.*)/.exec(summary)[1]));
  }
});

it("names the command that renews the credentials after a colleague's rotation", async () => {
  const { ichor, copy, path } = await aCaCluster(1);
  const yours = copy();
  exited(await ichor(`${ROTATE} --follow`));
  for (const name of ['secrets.yaml', 'operations']) cpSync(join(path, name), join(yours, name), { recursive: true });

  const status = exited(await ichor(`cluster status --dir ${yours}`));

  expect(status).toContain(
    `To get a new talosconfig and kubeconfig, run: ichor cluster credentials --merge --dir ${yours}`,
  );
});

it('says the stage once at the hand-off, and does not tell cluster credentials to run itself', async () => {
  const { ichor } = await aCaCluster(1);
  exited(await ichor(ROTATE), 'handoff');

  expect(exited(await ichor('cluster status'))).toMatch(/^operation \S+: in stage AwaitingCredentials: the new/m);
  expect(exited(await ichor('cluster credentials'))).not.toMatch(/ichor cluster credentials(?! --acknowledge)/);
});

it('takes a NAME that a shell has completed to a path, and still checks it before a change', async () => {
  const { ichor, path } = await aCaCluster(1);
  const parent = anEmptyFolder();
  for (const target of [join(parent, 'simulated'), join(parent, 'other')]) cpSync(path, target, { recursive: true });
  cpSync(join(parent, 'simulated'), join(path, 'simulated'), { recursive: true });

  for (const name of ['simulated/', './simulated', `${parent}/simulated/`]) {
    const status = exited(await ichor(`cluster status ${name}`));
    expect(status).toMatch(/^cluster simulated in \S+\/simulated$/m);
    exited(await ichor(`cluster bundle-export ${name}`));
  }
  cpSync(join(parent, 'other'), join(path, 'other'), { recursive: true });
  for (const name of ['other/', './other', '.', `${parent}/other/`]) exited(await ichor(`cluster status ${name}`));
  exited(await ichor('cluster rotate-ca ./other --dry-run'));
  exited(await ichor('cluster rotate-ca other/ --yes'), 'refused');
  exited(await ichor('cluster rotate-ca ./other --dir simulated --yes'), 'refused');
  rmSync(join(path, 'simulated'), { recursive: true });
  exited(await ichor('cluster rotate-ca simulated/ --yes'), 'directory');
});
