import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { storeConfiguration } from '../../../internal/simulator/index.ts';
import { anEmptyFolder } from './ca-cluster.ts';
import { aCluster, CHECK, exited } from './cli-cluster.ts';

it('Ichor advises an import for an outdated directory, and refuses to change the cluster from it', async () => {
  const { world, ichor, path } = await aCluster(1);
  const copy = join(anEmptyFolder(), 'copy');
  cpSync(path, copy, { recursive: true });
  exited(await ichor('cluster rotate --only etcd-encryption --yes --settle 1s'));
  const { config } = world.planes()[0];

  const { findings, next } = JSON.parse(exited(await ichor(`${CHECK} --dir ${copy}`), 'check-failed'));
  expect(findings[0]).toMatchObject({ kind: 'StoreOutdated', targets: ['etcd-encryption'] });
  expect(next.description).toMatch(/^Use the current bundle/);
  for (const command of ['etcd backup now', 'config apply --yes', 'cluster rotate --only talos-token --yes']) {
    const run = await ichor(`${command} --dir ${copy}`);
    exited(run, 'refused');
    expect(run.stderr).toContain(next.description);
    expect(run.stderr).toContain(`ichor ${next.args.join(' ')}`);
  }

  expect(existsSync(join(copy, 'documents/retired-keys.yaml'))).toBe(false);
  expect(world.planes()[0].config).toBe(config);
  exited(await ichor(next.args.join(' ')));
  exited(await ichor(`${CHECK} --dir ${copy}-new`));
});

it('ichor cluster import takes the current token if one control plane reverted to a leaked token, and advises a repair', async () => {
  const { world, ichor, path, read, sleep } = await aCluster(3);
  const [plane] = world.planes();
  const [stale, folder] = [plane.config, anEmptyFolder()];
  writeFileSync(join(folder, 'old.yaml'), read('secrets.yaml'));
  exited(await ichor('cluster rotate --only talos-token --compromised --yes'));
  const current = /trustdinfo:\s+token: (\S+)/.exec(read('secrets.yaml'))[1];
  storeConfiguration(world, plane, stale, { staged: false });
  await sleep(60_000);
  const imports = `cluster import --dir ${folder}/new --talosconfig ${path}/talosconfig`;

  const refused = await ichor(`${imports} --secrets ${folder}/old.yaml`);
  exited(refused, 'refused');
  expect(refused.stderr).toContain('the control planes use another talos-token');
  const run = await ichor(imports);

  expect(exited(run) + run.stderr).toContain('cp1 differs from the imported bundle in talos-token (leaked)');
  expect(readFileSync(join(folder, 'new/secrets.yaml'), 'utf8')).toContain(current);
  const { next } = JSON.parse(exited(await ichor(`${CHECK} --dir ${folder}/new`), 'check-failed'));
  exited(await ichor(`${next.args.join(' ')} --yes --dir ${folder}/new`));
  expect(plane.config).toContain(current);
});
