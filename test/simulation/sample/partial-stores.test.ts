import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS, TARGETS } from '../../../api/v1alpha1/index.ts';
import { powerOff } from '../../../internal/simulator/index.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { readLeaks } from '../../../internal/store/leaked-secrets.ts';
import { readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { aCaCluster } from './ca-cluster.ts';
import { CHECK, exited, failedChecksOf } from './cli-cluster.ts';

// This builder loads the engine, so it comes after the mocks of ca-cluster.ts.
const { pull } = await import('../../builders/store-copies.ts');
const { specOf } = await import('../../../internal/operations/request.ts');

const rotate = (only) => `cluster rotate --only ${only} --yes --settle 1s`;
const RESPONSE = `cluster rotate --only ${JOIN_TARGETS.join()} --compromised`;

describe('a leak that is declared in a directory', () => {
  it.each([RESPONSE, `${RESPONSE} --yes`])('is reported, in a clone too, after %s is refused', async (line) => {
    const cluster = await aCaCluster(1, { workers: 1 });
    powerOff(cluster.world, cluster.world.find('w1'));

    exited(await cluster.run(line), 'refused');

    for (const directory of [cluster.path, pull(cluster.path)])
      expect(failedChecksOf(await cluster.run(`${CHECK} --dir ${directory}`)).exposed).toEqual(JOIN_TARGETS);
  });

  it('is recorded while the cluster is down, unless NAME is that of another', async () => {
    const cluster = await aCaCluster(1);
    const store = await openEmbeddedStore({ directory: cluster.path });
    const { context } = parseTalosconfig(await store.readTalosconfig(), 'talosconfig');
    powerOff(cluster.world, cluster.world.find('cp1'));

    exited(await cluster.run(`${RESPONSE} --yes another`), 'unreachable');
    expect(await readLeaks(store)).toEqual([]);
    exited(await cluster.run(`${RESPONSE} --yes ${context}`), 'unreachable');
    expect(await readLeaks(store)).toHaveLength(JOIN_TARGETS.length);
  });

  it('is recorded while the response to a smaller leak is unfinished', async () => {
    const cluster = await aCaCluster(1);
    const store = await openEmbeddedStore({ directory: cluster.path });
    const spec = specOf({ command: 'rotate', targets: JOIN_TARGETS, rotation: { compromised: true } });
    await store.acquireLock({ purpose: 'a test' });
    await store.createOperation({ name: 'worker', spec, annotations: {}, finalizers: [] });
    await store.releaseLock();

    exited(await cluster.run('cluster rotate --all --compromised --yes'), 'refused');
    exited(await cluster.run(`${RESPONSE} --yes`));

    const rest = TARGETS.filter((target) => !JOIN_TARGETS.includes(target));
    expect(failedChecksOf(await cluster.run(CHECK)).exposed).toEqual(rest);
  });

  it.each([
    ['the directory is locked', ''],
    ['the --to bundle is missing', ' --to missing.yaml'],
  ])('is recorded although %s', async (_why, to) => {
    const cluster = await aCaCluster(1);
    const store = await openEmbeddedStore({ directory: cluster.path });
    if (!to) await store.acquireLock({ purpose: 'rotating secrets' });

    exited(await cluster.run(`${RESPONSE} --yes${to}`), to ? 'directory' : 'locked');

    expect((await readLeaks(store)).map(({ target }) => target)).toEqual(JOIN_TARGETS);
  });

  it('is not recorded by a dry run or a declined prompt', async () => {
    const cluster = await aCaCluster(1, {}, { answers: [false] });
    exited(await cluster.run(`${RESPONSE} --dry-run --yes`));
    exited(await cluster.run(RESPONSE), 'declined');

    exited(await cluster.run(CHECK));
  });

  it('reaches a clone with the operation, and outlives it there', async () => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run(`${rotate('talos-token')} --compromised`));
    const clone = pull(cluster.path);
    const leaksIn = async (directory) => readLeaks(await openEmbeddedStore({ directory }));
    const leaks = await leaksIn(cluster.path);

    expect(leaks.map(({ revoked }) => revoked)).toEqual([true, undefined, undefined]);
    expect(await leaksIn(clone)).toEqual(leaks);
    exited(await cluster.run(`operation delete --yes --dir ${clone}`));
    expect(await leaksIn(clone)).toEqual(leaks);
  });
});

it('hands out no credentials without the record, and drops the operation after a later rotation', async () => {
  const cluster = await aCaCluster(1);
  exited(await cluster.run(rotate('talos')), 'handoff');
  const [clone, other] = [pull(cluster.path), pull(cluster.path)];

  const run = await cluster.run(`cluster credentials --acknowledge --dir ${clone}`);
  exited(run, 'refused');
  expect(run.stderr).toContain('rotation.yaml');

  exited(await cluster.run('operation abort --yes'));
  exited(await cluster.run(`${rotate('talos')} --follow`));
  for (const each of [clone, other]) pull(cluster.path, each);
  const { next } = JSON.parse(exited(await cluster.run(`${CHECK} --dir ${other}`), 'check-failed'));
  exited(await cluster.run(`${next.args.join(' ')} --yes --dir ${other}`));
  exited(await cluster.run(`${CHECK} --dir ${other}`));
  exited(await cluster.run(`${RESPONSE} --yes --dir ${clone}`));
});

it('ignores a patch that is older than the pulled bundle, and keeps its key', async () => {
  const cluster = await aCaCluster(1);
  exited(await cluster.run(`${rotate('etcd-encryption')} --key-name key1`));
  const mine = cluster.copy();
  exited(await cluster.run(rotate('etcd-encryption')));
  pull(cluster.path, mine);
  const retired = async () =>
    (await readRetiredKeys(await openEmbeddedStore({ directory: mine }))).map(({ name }) => name);

  expect(await retired()).toContain('key1');
  exited(await cluster.run(`${rotate('etcd-encryption')} --compromised --dir ${mine}`));
  expect(await retired()).toContain('key1');
});

it.each([`${RESPONSE} --yes`, 'etcd backup now'])(
  '%s sets damaged files aside, and the status reports them',
  async (line) => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run(rotate('talos-token')));
    const text = 'a:\n<<<<<<< HEAD\n  - b: c\n=======\n';
    const documents = [
      'leaked-secrets',
      'backups',
      'retired-keys',
      'confirmed-nodes',
      'config-apply',
      'partial-rotation',
    ];
    const files = [...documents.map((name) => `documents/${name}.yaml`), 'operations/merged.yaml'];
    for (const file of files) writeFileSync(join(cluster.path, file), text, { mode: 0o600 });

    exited(await cluster.run(line));

    const copies = readdirSync(join(cluster.path, 'documents')).filter((name) => name.startsWith('damaged-'));
    expect(copies.map((name) => cluster.read(`documents/${name}`))).toEqual(files.map(() => text));
    exited(await cluster.run(CHECK), 'check-failed');
    for (const name of copies) rmSync(join(cluster.path, 'documents', name));
    exited(await cluster.run(CHECK));
  },
);
