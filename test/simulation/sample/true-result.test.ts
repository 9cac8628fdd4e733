import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aCluster, exited } from './cli-cluster.ts';

it('the summary and report of a leak response say that an excluded worker still accepts the old cluster identity', async () => {
  const { world, ichor, path } = await aCluster(1, { workers: 1 });
  const rotate =
    'cluster rotate --only etcd-encryption,talos-token,cluster-identity --compromised --exclude-node w1 --yes';
  writeFileSync(join(path, 'old token.txt'), world.bundle.trustdToken.expose());
  exited(await ichor(`${rotate} --await-approval`), 'handoff');

  for (const format of ['talosctl', 'terraform', 'terraform-json', 'cluster-api', 'changed-fields']) {
    const run = await ichor(`cluster bundle-export --format ${format} --to out.yaml`);
    exited(run, 'refused');
    expect(run.stderr).toContain('is in progress');
  }
  const { warnings } = JSON.parse(exited(await ichor('cluster bundle-export --to backup.yaml -o json')));
  expect(warnings).toEqual([expect.stringContaining('lacks its new secrets')]);

  const summary = exited(await ichor(`${rotate} --approve`));

  expect(summary).toMatch(/cluster-identity +replaced; .*STILL ACCEPTS/);
  expect(summary).toMatch(/talos-token +replaced; the old value is refused/);
  expect(summary).toMatch(/Now stale.*old token\.txt/);
  expect(exited(await ichor('operation report'))).toContain('Still accepted: old cluster identity in the config of w1');
  exited(await ichor('cluster bundle-export --format terraform --to out.yaml'));
});

it('ichor cluster bundle-export --format talosctl warns but succeeds in mid-rotation if the old bundle still works', async () => {
  const { ichor } = await aCluster(1);
  exited(await ichor('cluster rotate-key --await-approval --yes'), 'handoff');

  const run = await ichor('cluster bundle-export --format talosctl --to out.yaml');

  exited(run);
  expect(run.stderr).toContain('has the secrets from before it');
});
