import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { answer, storeConfiguration } from '../../../internal/simulator/index.ts';
import { aCaCluster, anEmptyFolder } from '../sample/ca-cluster.ts';
import { CHECK, exited } from '../sample/cli-cluster.ts';

const ROTATE = 'cluster rotate --only talos-token --yes';
const CONFIG_MAPS = '/api/v1/namespaces/kube-system/configmaps';

/** A cluster whose Talos token has been rotated once. */
async function rotated() {
  const cluster = await aCaCluster(1);
  const { world, path } = cluster;
  const [plane] = world.planes();
  const before = { copy: cluster.copy(), bundle: cluster.read('secrets.yaml'), config: plane.config };
  exited(await cluster.ichor(ROTATE));
  const call = (method, at, body?) => answer(world, plane, { method, path: at, query: {}, body });
  return {
    ...cluster,
    plane,
    before,
    current: plane.config,
    published: () => JSON.parse(call('GET', `${CONFIG_MAPS}/ichor-history`).body.data['changes.json']),
    publish(changes?) {
      call('DELETE', `${CONFIG_MAPS}/ichor-history`);
      const data = { 'changes.json': JSON.stringify(changes) };
      if (changes) call('POST', CONFIG_MAPS, { metadata: { name: 'ichor-history' }, data });
    },
    listAsRevoked(fingerprint) {
      const entry = {
        target: 'talos-token',
        fingerprint,
        operation: 'x',
        listedAt: '2026-01-01T00:00:00.000Z',
        revoked: true,
      };
      const data = { 'secrets.json': JSON.stringify([entry]) };
      call('POST', CONFIG_MAPS, { metadata: { name: 'ichor-leaked-secrets' }, data });
    },
    async revertPlane() {
      storeConfiguration(world, plane, before.config, { staged: false });
      await cluster.sleep(60_000);
    },
    assessed: async (directory = path) =>
      JSON.parse(exited(await cluster.ichor(`${CHECK} --dir ${directory}`), 'check-failed')),
  };
}

function reversed(change) {
  return { ...change, from: change.to, to: change.from, uid: 'forged', startedAt: '2099-01-01T00:00:00.000Z' };
}

async function expectNoWrite({ ichor, plane }, directory) {
  const { config } = plane;
  for (const command of ['config apply --yes', ROTATE]) exited(await ichor(`${command} --dir ${directory}`), 'refused');
  expect(plane.config).toBe(config);
}

describe('at the hand-off', () => {
  it('both copies of the history list a join secret as replaced, and a CA as begun', async () => {
    const { ichor, read, world } = await aCaCluster(1);

    exited(await ichor('cluster rotate --only talos,talos-token --yes'), 'handoff');

    const { body } = answer(world, world.planes()[0], {
      method: 'GET',
      path: `${CONFIG_MAPS}/ichor-history`,
      query: {},
    });
    const published = JSON.parse(body.data['changes.json']);
    expect(published).toMatchObject([
      { target: 'talos', outcome: 'begun' },
      { target: 'talos-token', outcome: 'replaced' },
    ]);
    expect(parse(read('documents/cluster-history.yaml')).changes).toEqual(published);
  });
});

describe('after a rotation', () => {
  it('a bundle reverted by git is reported as outdated, even without operations or in-cluster history', async () => {
    const cluster = await rotated();
    writeFileSync(join(cluster.path, 'secrets.yaml'), cluster.before.bundle);
    rmSync(join(cluster.path, 'operations'), { recursive: true });
    cluster.publish();

    const { findings, next } = await cluster.assessed();

    expect(findings[0].message).toBe('the bundle is out of date: the cluster has newer secrets (talos-token)');
    expect(next.choices).toBeUndefined();
    await expectNoWrite(cluster, cluster.path);
  });

  it('Ichor advises an import for an outdated directory, unless the in-cluster rotation history is lost or forged', async () => {
    const cluster = await rotated();
    const { copy } = cluster.before;
    expect((await cluster.assessed(copy)).next.args.slice(0, 2)).toEqual(['cluster', 'import']);

    for (const changes of [undefined, cluster.published().map(reversed)]) {
      cluster.publish(changes);
      const { findings, next } = await cluster.assessed(copy);
      expect(findings[0].message).toContain('Ichor cannot tell which are newer');
      expect([next.args, next.choices.map(({ label }) => label)]).toEqual([
        undefined,
        ['The cluster was rotated from elsewhere', 'The control planes got an old config'],
      ]);
      await expectNoWrite(cluster, copy);
    }
  });

  it('ichor config apply repairs a reverted control plane, and restores the lost in-cluster rotation history', async () => {
    const cluster = await rotated();
    const published = cluster.published();
    await cluster.revertPlane();
    cluster.publish();

    exited(await cluster.ichor('config apply --yes'));

    expect([cluster.plane.config, cluster.published()]).toEqual([cluster.current, published]);
  });

  it('a directory without a history file derives the order and age of secrets from its evidence files', async () => {
    const cluster = await rotated();
    const ages = async () => JSON.parse(exited(await cluster.ichor('cluster status -o json'))).secrets;
    const before = await ages();
    for (const name of ['operations', 'archive', 'documents/cluster-history.yaml'])
      rmSync(join(cluster.path, name), { recursive: true });
    await cluster.revertPlane();

    exited(await cluster.ichor('config apply --yes'));

    expect(cluster.plane.config).toBe(cluster.current);
    const ageOf = (secrets) => Date.parse(secrets.find(({ target }) => target === 'talos-token').createdAt);
    expect(Math.abs(ageOf(await ages()) - ageOf(before))).toBeLessThan(5_000);
  });

  it('ichor cluster status --check reports drift if both the cluster and the bundle go back to the old token', async () => {
    const cluster = await rotated();
    const { copy } = cluster.before;
    await cluster.revertPlane();

    const { findings, next } = await cluster.assessed(copy);

    expect(findings).toMatchObject([{ kind: 'Drift', targets: ['talos-token'] }]);
    exited(await cluster.ichor(`${next.args.join(' ')} --yes --dir ${copy}`));
    exited(await cluster.ichor(`${CHECK} --dir ${copy}`));
  });

  it('forged ConfigMaps neither make an old copy current nor stop the repair from the current directory', async () => {
    const cluster = await rotated();
    cluster.listAsRevoked(cluster.published()[0].to);
    cluster.publish(cluster.published().map(reversed));
    exited(await cluster.ichor(`config apply --yes --approve-node cp1 --dir ${cluster.before.copy}`), 'refused');
    await cluster.revertPlane();

    exited(await cluster.run('config apply --yes'));

    expect(cluster.plane.config).toBe(cluster.current);
  });

  it('a forged rotation history does not stop the response to a leak', async () => {
    const cluster = await rotated();
    cluster.publish(cluster.published().map(reversed));

    exited(
      await cluster.ichor('cluster rotate --only talos-token,bootstrap-token,cluster-identity --compromised --yes'),
    );

    exited(await cluster.ichor(CHECK));
  });
});

it('a directory that was imported at the hand-off does not bring the old CA back once the rotation has finished', async () => {
  const cluster = await aCaCluster(1);
  const [rotate, colleague] = ['cluster rotate --only kubernetes --yes --settle 1s', join(anEmptyFolder(), 'prod')];
  exited(await cluster.run(rotate), 'handoff');
  exited(await cluster.run(`cluster import --dir ${colleague} --talosconfig ${cluster.path}/talosconfig`));
  expect(readFileSync(join(colleague, 'documents/lost-rotation.yaml'), 'utf8')).toContain('kubernetes');
  exited(await cluster.run(`${rotate} --follow`));
  const configs = cluster.configs();

  const { findings } = JSON.parse(exited(await cluster.run(`${CHECK} --dir ${colleague}`), 'check-failed'));
  exited(await cluster.run(`${rotate} --follow --dir ${colleague}`), 'refused');

  expect(findings[0]).toMatchObject({ kind: 'StoreOutdated', targets: ['kubernetes'] });
  expect(cluster.configs()).toEqual(configs);
});

it("a repair overwrites a worker's unknown token only if the user names that worker", async () => {
  const { world, ichor, sleep } = await aCaCluster(1, { workers: 1 });
  const worker = world.find('w1');
  const { config } = worker;
  const other = config.replace(world.bundle.bootstrapToken.expose(), 'newer1.0123456789uvwxyz');
  storeConfiguration(world, worker, other, { staged: false });
  await sleep(60_000);

  const { next } = JSON.parse(exited(await ichor(CHECK), 'check-failed'));
  exited(await ichor('config apply --yes'), 'refused');
  expect([next.args, next.description, worker.config]).toEqual([
    undefined,
    expect.stringContaining('--approve-node w1'),
    other,
  ]);

  exited(await ichor('config apply --yes --approve-node w1'));
  expect(worker.config).toBe(config);
});

it('a replaced service-account key that is accepted again is drift, and only a store that replaced it removes it', async () => {
  const { world, ichor, run, sleep, path } = await aCaCluster(1);
  const [plane] = world.planes();
  const configs = new Set();
  exited(
    await run(
      'cluster rotate --only service-account --restart-workloads --yes --settle 1s',
      () => !configs.add(plane.config),
    ),
  );
  const [current, imported] = [plane.config, join(anEmptyFolder(), 'prod')];
  exited(await ichor(`cluster import --dir ${imported} --talosconfig ${path}/talosconfig`));
  const saved = [...configs].findLast((config) => config.includes('publicKeys'));
  storeConfiguration(world, plane, saved, { staged: false });
  await sleep(120_000);

  for (const directory of [path, imported])
    expect(exited(await ichor(`${CHECK} --dir ${directory}`), 'check-failed')).toContain(
      'cp1, service-account: still accepts',
    );
  exited(await run(`config apply --yes --dir ${imported}`));
  expect(plane.config).toBe(saved);

  exited(await run('config apply --yes'));
  expect(plane.config).toBe(current);
  exited(await ichor(CHECK));
});

it('a copy from the hand-off cannot resume once a later rotation has replaced its new token', async () => {
  const { run, copy } = await aCaCluster(1);
  exited(await run('cluster rotate --only talos,talos-token --yes --settle 1s'), 'handoff');
  const older = copy();
  exited(await run('cluster rotate --yes --follow --settle 1s'));
  exited(await run(ROTATE));

  const resumed = await run(`cluster rotate --yes --follow --dir ${older}`);

  exited(resumed, 'refused');
  expect(resumed.stderr).toContain('the bundle is out of date');
});

// A known limit: unless etcd has a second CA, only the Lease shows that a rotation is unfinished.
it('an import in mid-rotation only warns while no API server answers, and finds the rotation afterwards', async () => {
  const cluster = await aCaCluster(1);
  const { apiServer } = cluster.world.find('cp1').plane;
  const importing = async () => {
    const path = join(anEmptyFolder(), 'prod');
    const run = await cluster.run(`cluster import --dir ${path} --talosconfig ${cluster.path}/talosconfig`);
    return {
      isWarned: (exited(run) + run.stderr).includes('could not check for an unfinished rotation'),
      isRecorded: existsSync(join(path, 'documents/lost-rotation.yaml')),
    };
  };
  exited(await cluster.run('cluster rotate --only kubernetes --yes --settle 1s'), 'handoff');

  apiServer.isRunning = false;
  expect(await importing()).toEqual({ isWarned: true, isRecorded: false });
  apiServer.isRunning = true;
  expect(await importing()).toEqual({ isWarned: false, isRecorded: true });
});
