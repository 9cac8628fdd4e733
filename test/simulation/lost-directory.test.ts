import { describe, expect, it } from 'vitest';
import { aCaCluster } from './sample/ca-cluster.ts';
import { exited } from './sample/cli-cluster.ts';
import { expectRecovery, importAfterLoss, stopAfterApplies, UNATTENDED } from './sample/lost-directory.ts';

const LEAK = 'cluster rotate --all --compromised';

describe('a rotation of all nine secrets whose cluster directory is lost', () => {
  it.each([
    ['Accepting, after one control plane', 1],
    ['Accepting, after a control plane and the worker', 2],
    ['Accepting, during the reboots', 4, 40_000],
    ['Issuing, after one control plane', 5],
    ['Issuing, before the worker', 7],
    ['Issuing, while the workloads restart', 8, 20_000],
    ['Dropping, after the worker dropped the Kubernetes CA', 9],
    ['Dropping, after one control plane', 10],
    ['Dropping, during the reboots', 13, 40_000],
    ['Finalizing, while the key gets its final name', 14],
    ['Finalizing, while the temporary name is removed', 17],
  ])('is recovered by an import if the loss occurs in %s', async (where, applies, laterMs = 0) => {
    const cluster = await aCaCluster(3, { workers: 1 });
    await stopAfterApplies(cluster, LEAK, applies, laterMs);
    const { status } = JSON.parse(exited(await cluster.run('operation get -o json')));
    expect.soft(where).toContain(status.stage);

    const imported = await importAfterLoss(cluster);

    expect(imported.advised).toContain(LEAK);
    await expectRecovery(cluster, imported);
  });

  it('is recovered if the imported directory is lost too', async () => {
    const cluster = await aCaCluster(3, { workers: 1 });
    await stopAfterApplies(cluster, LEAK, 5);
    const first = await importAfterLoss(cluster);
    await stopAfterApplies(cluster, first.advised, 2);

    await expectRecovery(cluster, await importAfterLoss(cluster, first.path));
  });

  it('can be aborted in the imported directory, and then run again', async () => {
    const cluster = await aCaCluster(3, { workers: 1 });
    await stopAfterApplies(cluster, LEAK, 5);
    const imported = await importAfterLoss(cluster);
    await stopAfterApplies(cluster, imported.advised, 1);

    exited(await cluster.run(`operation abort --yes --dir ${imported.path}`));

    await expectRecovery(cluster, imported);
  });
});

describe('a copy of the cluster directory that was taken after the first apply of a rotation', () => {
  it.each([
    ['one control plane already issues from the new CAs', 5, []],
    ['one control plane has dropped the old CAs', 10, []],
    // Ichor cannot show from this copy that the workloads have the new CA, so the check waits for their restart.
    ['two control planes have dropped the old CAs', 11, ['kube-system/{kube-proxy, coredns}']],
  ])('can finish but not abort the rotation after the point of no return: %s', async (_where, applies, unverified) => {
    const cluster = await aCaCluster(3, { workers: 1 });
    await stopAfterApplies(cluster, LEAK, 1);
    const copy = cluster.copy();
    await stopAfterApplies(cluster, LEAK, applies - 1);

    exited(await cluster.run(`operation abort --yes --dir ${copy}`), 'refused');
    exited(await cluster.run(`${LEAK} ${UNATTENDED} --dir ${copy}`));

    const check = await cluster.run(`cluster status --check --expiry-days 0 --dir ${copy}`);
    const status = exited(check, unverified.length > 0 ? 'incomplete' : 'ok');
    expect(status).toContain('no drift');
    expect(status.match(/(?<=Unverified: ).*?(?=\. )/g) ?? []).toEqual(unverified);
  });
});
