import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { createSilentLogger } from '../../../internal/telemetry/index.ts';
import { aCaCluster } from './ca-cluster.ts';
import { CHECK, exited, failedChecksOf } from './cli-cluster.ts';
import { expectRecovery, importAfterLoss, stopAfterApplies } from './lost-directory.ts';

async function expectNoAbortInTheUi({ world, sleep }, directory) {
  // Imported after ca-cluster.ts, because that module mocks a part of the engine.
  const { createDirectoryFleet } = await import('../../../internal/operations/fleet/directory.ts');
  const { createService } = await import('../../../internal/server/service.ts');
  const { aCliEnvironment } = await import('../../builders/cli.ts');
  const { createFaultPlan, createProcess, createSimConnections } = await import('../ports/index.ts');
  const store = await aCliEnvironment({ directory }).environment.openStore({ directory, credentials: {} });
  const connections = createSimConnections(world, createProcess('ui'), createFaultPlan(world, []));
  const [ports, log] = [{ store, connections, clock: { ...world.clock, sleep } }, createSilentLogger()];
  const { signal } = new AbortController();
  await using fleet = createDirectoryFleet({ ports, log, signal });
  const service = createService({ ...ports, fleet, log, version: '' });
  const context = { values: { get: () => async () => ({ name: 'admin', authorize: async () => undefined }) }, signal };
  const [{ metadata }] = await store.listOperations();
  const request = { namespace: '', cluster: basename(directory), name: metadata.name };
  const shown = async () => (await service.getOperation(request, context)).operation;

  await expect.poll(shown, { timeout: 20_000 }).toMatchObject({ state: 'Stopped', abandonable: false });
  await expect(service.deleteOperation(request, context)).rejects.toThrow('the nodes have reached Dropping');
}

describe('a copy of the directory, taken at the hand-off and used after the rotation has finished', () => {
  const rotate = 'cluster rotate --only talos,kubernetes --compromised --yes --settle 1s';

  it('cannot abort, and resumes without changing a node or publishing the dropped CA', async () => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run(rotate), 'handoff');
    const copy = cluster.copy();
    exited(await cluster.run(`${rotate} --follow`));
    const configs = cluster.configs();

    const abort = await cluster.run(`operation abort --yes --dir ${copy}`);
    exited(abort, 'refused');
    expect(abort.stderr).toContain('the nodes have reached Dropping');
    await expectNoAbortInTheUi(cluster, copy);
    const published = () => readFileSync(join(copy, 'audit.jsonl'), 'utf8').split('publish-root-ca-bundle').length;
    const before = published();
    exited(await cluster.run(`${rotate} --follow --dir ${copy}`));

    expect([before > 1, published()]).toEqual([true, before]);
    expect(cluster.configs()).toEqual(configs);
    expect(failedChecksOf(await cluster.run(`${CHECK} --dir ${copy}`))).toEqual({
      exposed: TARGETS.slice(2),
      others: [],
    });
  });
});

describe('two copies of a directory', () => {
  it("cannot rotate at once, and an abort in the second does not release the first one's lock", async () => {
    const cluster = await aCaCluster(1);
    const copy = cluster.copy();
    exited(await cluster.run('cluster rotate --only etcd-encryption --await-approval --yes'), 'handoff');
    const configs = cluster.configs();
    const second = `cluster rotate --only talos-token --yes --dir ${copy}`;

    exited(await cluster.run(second), 'locked');
    exited(await cluster.run(`operation abort --yes --dir ${copy}`));
    await cluster.sleep(120_000);

    expect((await cluster.run(second)).stderr).toContain('unfinished rotation from another cluster directory');
    expect(cluster.configs()).toEqual(configs);
  });
});

describe('a cluster whose directory is lost in mid-rotation', () => {
  it('is recovered by an import and one more rotation, even if a worker is a stage behind the control plane', async () => {
    const cluster = await aCaCluster(1, { workers: 1 });
    await stopAfterApplies(cluster, 'cluster rotate --only talos,service-account,talos-token', 3);

    const imported = await importAfterLoss(cluster);

    const check = await cluster.run(`cluster status --check --dir ${imported.path}`);
    expect(exited(check, 'check-failed')).toContain(`ichor ${imported.advised}`);
    await expectRecovery(cluster, imported);
  });
});

describe('ichor operation abort', () => {
  it('refreshes apid on a worker that began to trust the new Talos CA on receiving the new Talos token', async () => {
    const cluster = await aCaCluster(1, { workers: 1 });
    await cluster.interrupted(
      'cluster rotate --only talos,talos-token --yes --settle 1s',
      (node, call) => node === 'w1' && call === 'NO_REBOOT',
    );

    const abort = await cluster.run('operation abort --yes');

    exited(abort);
    expect(abort.stdout).toMatch(/the bundle now has the new talos-token[\s\S]*bundle-export[\s\S]*Replace every copy/);
    expect(exited(await cluster.run('cluster status'))).toContain('A rotation changed the bundle');
    expect(cluster.read('audit.jsonl')).toContain('to refresh apid');
    exited(await cluster.run('cluster status --check --expiry-days 0'));
  });

  it('fails if no operation is named or in progress, whereas ichor operation delete removes the newest operation', async () => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run('cluster rotate --only talos-token --yes'));
    const operations = () => readdirSync(join(cluster.path, 'operations')).filter((name) => name.endsWith('.yaml'));

    exited(await cluster.run('operation abort --yes'), 'not-found');
    expect(operations()).toHaveLength(1);

    exited(await cluster.run('operation delete --yes'));
    expect(operations()).toEqual([]);
  });
});
