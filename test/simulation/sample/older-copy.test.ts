import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

describe('a copy of the directory from the hand-off, after the rotation has finished', () => {
  const rotate = 'cluster rotate --only talos,kubernetes,etcd-encryption --compromised --yes --settle 1s';

  it('cannot abort, and resumes without changing a node or publishing the dropped CA', async () => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run(rotate), 'handoff');
    const copy = cluster.copy();
    exited(await cluster.run(`${rotate} --follow`));
    const configs = cluster.configs();

    const abort = await cluster.run(`operation abort --yes --dir ${copy}`);
    exited(abort, 'refused');
    expect(abort.stderr).toContain('the nodes have reached Finalizing');
    const { stderr } = await cluster.run(`${rotate} --follow -v --dir ${copy}`);

    expect(stderr).not.toContain('writing both Kubernetes CAs');
    expect(cluster.configs()).toEqual(configs);
    exited(await cluster.run(`cluster status --check --expiry-days 0 --dir ${copy}`));
  });
});

describe('operation abort', () => {
  it('refreshes a worker whose apid copied the new CA with its new token', async () => {
    const cluster = await aCaCluster(1, { workers: 1 });
    await cluster.interrupted(
      'cluster rotate --only talos,talos-token --yes --settle 1s',
      (node, call) => node === 'w1' && call === 'NO_REBOOT',
    );

    exited(await cluster.run('operation abort --yes'));

    expect(cluster.read('audit.jsonl')).toContain('to refresh apid');
    exited(await cluster.run('cluster status --check --expiry-days 0'));
  });

  it('fails without a name if nothing is in progress, while delete removes the newest', async () => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run('cluster rotate --only talos-token --yes'));
    const operations = () => readdirSync(join(cluster.path, 'operations')).filter((name) => name.endsWith('.yaml'));

    exited(await cluster.run('operation abort --yes'), 'not-found');
    expect(operations()).toHaveLength(1);

    exited(await cluster.run('operation delete --yes'));
    expect(operations()).toEqual([]);
  });
});
