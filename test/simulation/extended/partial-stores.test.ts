import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS, TARGETS } from '../../../api/v1alpha1/index.ts';
import { powerOff } from '../../../internal/simulator/index.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { readLeaks } from '../../../internal/store/leaked-secrets.ts';
import { readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import { createEnvelope, secretFingerprints } from '../../../pkg/bundle/index.ts';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { bundleFixture } from '../../builders/bundle.ts';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { CHECK, exited, failedChecksOf } from '../sample/cli-cluster.ts';

// This builder loads the engine, so it comes after the mocks of ca-cluster.ts.
const { pull } = await import('../../builders/store-copies.ts');
const { specOf } = await import('../../../internal/operations/request.ts');

const rotate = (only) => `cluster rotate --only ${only} --yes --settle 1s`;
const RESPONSE = `cluster rotate --only ${JOIN_TARGETS.join()} --compromised`;

/** The content of the files that Ichor has set aside in a directory. */
const setAsideIn = (directory) =>
  readdirSync(join(directory, 'documents'))
    .filter((name) => name.startsWith('damaged-'))
    .map((name) => readFileSync(join(directory, 'documents', name), 'utf8'));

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

  it('stays in an export that a clone replaces', async () => {
    const cluster = await aCaCluster(1);
    const clone = pull(cluster.path);
    exited(await cluster.run(`${RESPONSE} --yes --to missing.yaml`), 'directory');

    for (const directory of [cluster.path, clone])
      exited(await cluster.run(`cluster bundle-export --to nightly.yaml --force --dir ${directory}`));

    exited(await cluster.run('cluster import --dir new --talosconfig talosconfig --offline --secrets nightly.yaml'));
    const imported = await openEmbeddedStore({ directory: join(cluster.path, 'new') });
    expect((await readLeaks(imported)).map(({ target }) => target)).toEqual(JOIN_TARGETS);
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
    const others = ['operations/merged', 'rotation', 'joinrotation', 'secrets.previous-0123456789ab'];
    const files = [...documents.map((name) => `documents/${name}`), ...others].map((name) => `${name}.yaml`);
    for (const file of files) writeFileSync(join(cluster.path, file), text, { mode: 0o600 });

    exited(await cluster.run(line));

    const copies = readdirSync(join(cluster.path, 'documents')).filter((name) => name.startsWith('damaged-'));
    expect(copies.map((name) => cluster.read(`documents/${name}`))).toEqual(files.map(() => text));
    exited(await cluster.run(CHECK), 'check-failed');
    for (const name of copies) rmSync(join(cluster.path, 'documents', name));
    exited(await cluster.run(CHECK));
  },
);

it('sets aside the encrypted documents and the operations that are cut short, but not those of a later release', async () => {
  const cluster = await aCaCluster(1);
  const identity = String(bundleFixture('identity.txt'));
  const envelope = createEnvelope({ recipients: [/age1\w+/.exec(identity)[0]] }, { armored: true });
  writeFileSync(join(cluster.path, 'key.txt'), identity);
  writeFileSync(join(cluster.path, 'secrets.yaml'), await envelope.seal(Buffer.from(cluster.read('secrets.yaml')), ''));
  const respond = () => cluster.run(`${RESPONSE} --yes --identity key.txt`);
  exited(await respond());
  const operation = `operations/${readdirSync(join(cluster.path, 'operations'))[0]}`;
  const whole = cluster.read(operation);

  writeFileSync(join(cluster.path, operation), whole.replace('phase: Completed', 'phase: Later'));
  exited(await respond(), 'directory');

  const files = [operation, 'documents/leaked-secrets.yaml', 'documents/retired-backup-keys.yaml'];
  const halves = files.map((file) => cluster.read(file).slice(0, cluster.read(file).length / 2));
  for (const [index, file] of files.entries()) writeFileSync(join(cluster.path, file), halves[index]);
  exited(await respond());

  expect(setAsideIn(cluster.path).sort()).toEqual(halves.sort());
});

describe.each([
  ['kubernetes-aggregator', 'rotation.yaml'],
  ['service-account', 'keyrotation.yaml'],
  ['talos-token', 'joinrotation.yaml'],
])('a record of %s that outlives a pull', (target, file) => {
  /** Stops a rotation, copies the directory, and finishes the rotation in the original. */
  async function aCheckout() {
    const cluster = await aCaCluster(1);
    const hasBegun = () =>
      existsSync(join(cluster.path, file)) &&
      readdirSync(join(cluster.path, 'operations')).some((name) =>
        /^ {2}stage: (?!Pending)/m.test(cluster.read(`operations/${name}`)),
      );
    exited(await cluster.run(rotate(target), hasBegun), 'detached');
    const [mine, record] = [cluster.copy(), cluster.read(file)];
    exited(await cluster.run(rotate(target)));
    return { cluster, mine, record };
  }

  it('is not resumed by a leak response, which would keep its secret', async () => {
    const { cluster, mine, record } = await aCheckout();
    pull(cluster.path, mine);
    const held = async () =>
      secretFingerprints((await (await openEmbeddedStore({ directory: mine })).readBundle()).bundle)[target];
    const leaked = await held();

    exited(await cluster.run(`${rotate(target)} --compromised --dir ${mine}`));

    expect(await held()).not.toBe(leaked);
    expect(setAsideIn(mine)).toEqual([record]);
  });

  it('stops no leak response after a later rotation', async () => {
    const { cluster, mine, record } = await aCheckout();
    exited(await cluster.run(rotate(target)));
    pull(cluster.path, mine);

    exited(await cluster.run(`${RESPONSE} --yes --dir ${mine}`));

    expect(setAsideIn(mine)).toEqual([record]);
  });
});

it('a backup leaves the record that has the only copy of a live secret, although its operation completed', async () => {
  const cluster = await aCaCluster(1);
  const before = cluster.read('secrets.yaml');
  const path = join(cluster.path, 'joinrotation.yaml');
  exited(await cluster.run(rotate('talos-token'), () => existsSync(path)), 'detached');
  const record = cluster.read('joinrotation.yaml');
  exited(await cluster.run(rotate('talos-token')));
  writeFileSync(join(cluster.path, 'secrets.yaml'), before);
  writeFileSync(path, record, { mode: 0o600 });

  await cluster.run('etcd backup now');

  expect(cluster.read('joinrotation.yaml')).toBe(record);
});
