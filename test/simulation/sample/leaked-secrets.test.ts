import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { MAX_LEAKED_SECRETS } from '../../../api/v1alpha1/leaked-secrets.ts';
import { secretsInBundle, secretsInConfig } from '../../../internal/engine/leaks/held.ts';
import { leakedAmong } from '../../../internal/rotation/leaks.ts';
import { createMint, createWorld, storeConfiguration } from '../../../internal/simulator/index.ts';
import { documentsIn } from '../../../internal/store/index.ts';
import { addLeaks, readLeaks } from '../../../internal/store/leaked-secrets.ts';
import { run } from '../harness/index.ts';
import { createSimEngine } from '../ports/engine.ts';
import { createFaultPlan, createProcess, createSimStore } from '../ports/index.ts';
import { rotation } from '../rotation-scenarios.ts';
import { aCluster, exited } from './cli-cluster.ts';

const mint = await createMint(2);

async function afterLeak(targets, more = {}) {
  const scenario = { ...rotation('1+1', targets, { compromised: true }), ...more };
  const result = await run(scenario, { mint, checkers: [] });
  const leaks = await readLeaks(documentsIn(result.store.texts));
  const onNodes = result.world.machines().flatMap(({ name, config }) => secretsInConfig(config, name));
  const names = (entries) => entries.map(({ target }) => target).sort();
  return {
    ...result,
    leaks,
    listed: names(leaks),
    revoked: names(leaks.filter(({ revoked }) => revoked)),
    exposed: names(leakedAmong(leaks, onNodes)),
  };
}

describe('a rotation after a leak', () => {
  it('records all nine old secrets as leaked and revoked, and none of the new ones', async () => {
    const { leaks, revoked, exposed, world } = await afterLeak(TARGETS);

    expect(leakedAmong(leaks, secretsInBundle(world.bundle))).toEqual(leaks);
    expect([revoked, exposed]).toEqual([TARGETS.toSorted(), []]);
  });

  it('lists the whole bundle as leaked when it replaces one key, and the rest stays exposed', async () => {
    const { listed, revoked, exposed } = await afterLeak(['etcd-encryption']);

    expect([listed, revoked]).toEqual([TARGETS.toSorted(), ['etcd-encryption']]);
    expect(exposed).toEqual(listed.filter((target) => target !== 'etcd-encryption'));
  });

  it('lists all three join secrets as leaked even if only the bootstrap token is replaced', async () => {
    const { revoked, exposed } = await afterLeak(['bootstrap-token']);

    expect([revoked, exposed]).toEqual([['bootstrap-token'], ['cluster-identity', 'talos-token']]);
  });

  it('lists no further secrets as leaked when it continues an earlier, partial leak response', async () => {
    const cluster = await aCluster(1);
    const respond = (only) => cluster.ichor(`cluster rotate --only ${only} --compromised --yes --follow --settle 1s`);
    const listed = () => cluster.read('documents/leaked-secrets.yaml').match(/fingerprint: .*/g);
    exited(await respond('bootstrap-token'));
    const before = listed();

    exited(await respond('talos-token,cluster-identity'));

    expect(listed()).toEqual(before);
  });

  it('revokes only the join secrets if it is aborted', async () => {
    const { end, listed, revoked } = await afterLeak(['talos', 'talos-token'], {
      happenings: [{ at: 2_000, what: 'delete' }],
    });

    expect([end, listed, revoked]).toEqual(['gone', TARGETS.toSorted(), ['talos-token']]);
  });
});

it('Ichor records a new leak even if the list of leaked secrets is full', async () => {
  const store = documentsIn(new Map());
  const entry = (index) => ({
    target: 'talos',
    fingerprint: String(index).padStart(64, '0'),
    operation: 'leak',
    listedAt: '2026-01-01T00:00:00.000Z',
  });
  await addLeaks(
    store,
    Array.from({ length: MAX_LEAKED_SECRETS }, (_, index) => entry(index)),
  );

  await addLeaks(store, [entry(MAX_LEAKED_SECRETS)]);

  expect((await readLeaks(store)).at(-1)).toEqual(entry(MAX_LEAKED_SECRETS));
});

describe('a new CA of a rotation that is on the list of leaked secrets', () => {
  const entry = {
    target: 'talos',
    fingerprint: mint.ca('talos', 1).certificate.publicKeyFingerprint,
    operation: 'leak',
    listedAt: '2026-01-01T00:00:00.000Z',
    revoked: true,
  };

  it.each([
    ['before the rotation starts', 'Pending', 'a new secret of this rotation has leaked: talos'],
    ['after it has started', 'Accepting', 'would make a leaked secret valid again: talos'],
  ])('is sent to no node if it was listed %s', async (_when, stage, message) => {
    const world = createWorld({ seed: 1, controlPlanes: 1, workers: 0, mint });
    const store = createSimStore(world);
    const engine = createSimEngine({ world, store, faults: createFaultPlan(world, []), process: createProcess('p') });
    const configs = () => world.machines().map(({ config }) => config);
    const before = configs();
    store.create('rotate', { caRotation: { targets: ['talos'] } });

    for (let step = 0; step < 12; step += 1) {
      if (store.operations.get('rotate').status.stage === stage) await addLeaks(documentsIn(store.texts), [entry]);
      await world.clock.run(engine.reconcile('rotate'));
    }

    expect(store.operations.get('rotate').status).toMatchObject({
      stage,
      reason: 'SecretLeaked',
      message: expect.stringContaining(message),
    });
    expect(configs()).toEqual(before);
  });
});

it('ichor cluster status reports exposed secrets until they are replaced, even if its list of leaks is lost', async () => {
  const { world, ichor, path, read, sleep } = await aCluster(1, { workers: 1 });
  const worker = world.find('w1');
  const stale = worker.config;
  const exposure = async () => (await ichor('cluster status')).stdout.match(/^(EXPOSED|Next).*/gm);
  exited(await ichor('cluster rotate --only bootstrap-token --compromised --yes'));
  const list = read('documents/leaked-secrets.yaml');
  rmSync(join(path, 'documents/leaked-secrets.yaml'));

  const rest = 'cluster rotate --only talos-token,cluster-identity --compromised';
  expect(await exposure()).toEqual([
    'EXPOSED: the leaked talos-token, cluster-identity on cp1, w1',
    expect.stringContaining(`ichor ${rest}`),
  ]);
  expect(exited(await ichor('cluster status --check'), 'check-failed')).toContain('Check failed: exposed');
  exited(await ichor(`${rest} --yes`));
  expect(await exposure()).toBeNull();
  expect(read('documents/leaked-secrets.yaml').match(/fingerprint.*/g)).toEqual(list.match(/fingerprint.*/g));

  storeConfiguration(world, worker, stale, { staged: false });
  await sleep(60_000);
  expect(await exposure()).toEqual([
    'EXPOSED: the leaked talos-token, bootstrap-token, cluster-identity on w1',
    expect.stringContaining('ichor config apply'),
  ]);
});
