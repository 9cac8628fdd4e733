import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { anEmptyFolder } from './ca-cluster.ts';
import { aCluster, CHECK, exited } from './cli-cluster.ts';

it('sends an outdated directory to an import, and lets it write nothing until then', async () => {
  const { world, ichor, path } = await aCluster(1);
  const copy = join(anEmptyFolder(), 'copy');
  cpSync(path, copy, { recursive: true });
  exited(await ichor('cluster rotate --only etcd-encryption --yes --settle 1s'));
  const { config } = world.planes()[0];

  const { findings, next } = JSON.parse(exited(await ichor(`${CHECK} --dir ${copy}`), 'check-failed'));
  expect(findings[0]).toMatchObject({ kind: 'StoreOutdated', targets: ['etcd-encryption'] });
  for (const command of ['etcd backup now', 'config apply --yes']) {
    const run = await ichor(`${command} --dir ${copy}`);
    exited(run, 'refused');
    expect(run.stderr).toContain(`ichor ${next.args.join(' ')}`);
  }

  expect(existsSync(join(copy, 'documents/retired-keys.yaml'))).toBe(false);
  expect(world.planes()[0].config).toBe(config);
  exited(await ichor(next.args.join(' ')));
  exited(await ichor(`${CHECK} --dir ${copy}-new`));
});
