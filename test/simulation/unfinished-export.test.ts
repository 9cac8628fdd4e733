import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { unreadableObjects } from '../../internal/simulator/index.ts';
import { attach } from '../../internal/store/attachments.ts';
import { HISTORY_DOCUMENT } from '../../internal/store/documents.ts';
import { readMachineConfig } from '../../pkg/machineconfig/index.ts';
import { verifyChain } from '../../pkg/pki/index.ts';
import { parseTalosconfig } from '../../pkg/talos/index.ts';
import { output } from '../support/run.ts';
import { aBackedUpCluster } from './sample/backed-up-cluster.ts';
import { exited } from './sample/cli-cluster.ts';

const ALL = 'cluster rotate --all';
const IMPORT = 'cluster import --dir imported --secrets export.yaml --talosconfig first-talosconfig --offline';

/** A cluster that waits before Issuing, by default at the hand-off, with the export that the controller would give there. */
async function anExportedCluster(command = ALL, stop = (cluster) => cluster.stopIn('AwaitingCredentials', command)) {
  const cluster = await aBackedUpCluster();
  const { path, read, ichor } = cluster;
  writeFileSync(join(path, 'first-talosconfig'), read('talosconfig'));
  await stop(cluster);
  const files = ['rotation.yaml', 'keyrotation.yaml', 'joinrotation.yaml', `documents/${HISTORY_DOCUMENT}`]
    .filter((name) => existsSync(join(path, name)))
    .map((name) => [name.replace('documents/', ''), read(name)]);
  writeFileSync(join(path, 'export.yaml'), attach(read('secrets.yaml'), new Map(files)));
  return {
    ...cluster,
    backUp: async () => JSON.parse(exited(await ichor('etcd backup now -o json'))).path,
    end: {
      completed: () => cluster.finish(command),
      aborted: () => cluster.ok('operation abort --yes'),
      waiting: () => undefined,
    },
  };
}

function expectAdmitted(talosconfig, config, now) {
  const { contexts, context } = parseTalosconfig(talosconfig, 'the talosconfig');
  const { trust, credentials } = contexts[context];
  const { issuing, accepted } = readMachineConfig(config, 'the config').talos;
  expect(trust.map(({ fingerprint }) => fingerprint)).toContain(issuing.fingerprint);
  expect(verifyChain(credentials.certificate, [issuing, ...accepted], { now, usage: 'client' }).ok).toBe(true);
}

describe('an export from the hand-off restores a destroyed cluster', () => {
  it.each([
    ['completed', 'after', 'has completed'],
    ['aborted', 'after', 'was aborted'],
    ['waiting', 'after', 'accepts the old ones'],
    ['completed', 'before', 'accepts the old ones'],
    ['aborted', 'before', 'accepts the old ones'],
  ])('if the rotation is then %s, from a backup taken %s that', async (end, taken, note) => {
    const cluster = await anExportedCluster();
    const { world, read } = cluster;
    await cluster.end[end]();
    const backup = taken === 'before' ? cluster.backup : await cluster.backUp();
    cluster.destroy();

    await cluster.ok(IMPORT);
    expect(await cluster.restore(backup, 'imported')).toContain(note);

    expectAdmitted(read('imported/talosconfig'), read('join.yaml'), world.clock.now());
    if (taken === 'after') expect(world.find('w1').node.ready).toBe('True');
    await cluster.finish(`${ALL} --dir imported`);
    await cluster.ok('config apply --dir imported --yes');
    // A rotation that resumes in Dropping restarts no workload, so the check asks for the restarts of the guide's next step.
    const restarts = note === 'has completed' ? [expect.stringContaining('kube-proxy: it has not restarted')] : [];
    await cluster.expectClean('imported', restarts);
  });

  it('although git tracks the talosconfig, if nothing has leaked', async () => {
    const cluster = await anExportedCluster('cluster rotate --only talos');
    cluster.destroy();
    await cluster.ok(IMPORT);
    await output('sh', ['-ec', 'git init -q; git add -f talosconfig'], { cwd: join(cluster.path, 'imported') });

    expect(await cluster.restore(cluster.backup, 'imported')).toMatch(/updated .*talosconfig/);
  });

  it('but gives no config while a control plane answers, even one that has rolled back', async () => {
    const cluster = await anExportedCluster('cluster rotate --only talos');
    await cluster.end.aborted();
    await cluster.ok(IMPORT);
    writeFileSync(join(cluster.path, 'usual.yaml'), cluster.world.find('cp1').born);

    exited(await cluster.ichor('cluster bundle-export --format talosctl --to current.yaml --dir imported'), 'refused');
    exited(await cluster.ichor('operation join-config --from usual.yaml --to join.yaml --dir imported'), 'refused');
  });
});

describe('an export from before a new encryption key is used restores a destroyed cluster', () => {
  it.each(['completed', 'aborted'])('if the rotation is then %s', async (end) => {
    const cluster = await anExportedCluster('cluster rotate-key --approve', async ({ ichor }) =>
      exited(await ichor('cluster rotate-key --yes --await-approval'), 'handoff'),
    );
    await cluster.end[end]();
    const backup = await cluster.backUp();
    cluster.destroy();

    await cluster.ok(IMPORT);
    await cluster.restore(backup, 'imported');

    const { stdout } = await cluster.ichor('cluster status --dir imported');
    const [, printed] = /ichor (cluster rotate.*)/.exec(stdout);
    await cluster.finish(printed);
    await cluster.ok('config apply --dir imported --yes');
    await cluster.expectRotated(['cp1', 'w1'], 'imported');
    expect(unreadableObjects(cluster.world, cluster.world.find('cp1'))).toEqual([]);
    await cluster.ok('cluster status --check --dir imported');
  });
});
