import assert from 'node:assert/strict';
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, it } from 'vitest';
import { type CaStage, type CaTarget, ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import { aClusterFolder, runInProcess } from '../../../test/builders/cli.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { explain } from '../../rotation/ca/explain.ts';
import { openEmbeddedStore } from '../../store/index.ts';

/** Stores a rotation that is in this stage. */
async function store(directory: string, stage: CaStage, targets: readonly CaTarget[] = ['talos', 'kubernetes']) {
  const opened = await openEmbeddedStore({ directory });
  const { spec, status } = anOperation({ stage, targets });
  const finalizers = stage === 'Done' ? [] : [ROTATION_FINALIZER];
  const created = await opened.createOperation({ name: 'rotate-1', spec, finalizers });
  await opened.updateOperation(created, {
    status: {
      ...status,
      phase: stage === 'Done' ? 'Completed' : 'InProgress',
      reason: 'ProvingMachine',
      message: 'cp2: waiting for a new kube-apiserver',
      history: [
        { time: '2026-11-05T11:58:00.000Z', stage: 'Accepting', reason: 'RecordWritten', message: 'stored' },
        { time: '2026-11-05T11:59:00.000Z', stage, reason: 'ProvingMachine', message: 'cp2: waiting' },
      ],
    },
  });
  return opened;
}

describe("a cluster's name in place of an operation's", () => {
  it.each(['list', 'get', 'explain --stored', 'pause', 'resume'])('works for operation %s', async (verb) => {
    using folder = aClusterFolder();
    await store(folder.path, 'Accepting');

    for (const name of [basename(folder.path), `${basename(folder.path)}/`, folder.path]) {
      const run = await runInProcess(['operation', ...verb.split(' '), name], { directory: join(folder.path, '..') });
      assert.equal(run.code, 0, run.stderr);
      assert.match(run.stdout, /rotate-1/);
    }
  });

  it.each(['abort', 'delete'])('never makes operation %s take a completed operation', async (verb) => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Done');

    const run = await runInProcess(['operation', verb, folder.path, '--yes']);

    assert.match(run.stderr, /no operation is in progress/);
    assert.ok(await opened.readOperation('rotate-1'));
  });
});

describe('ichor operation list', () => {
  it('prints the operations as a table', async () => {
    using folder = aClusterFolder();
    await store(folder.path, 'Accepting');

    const run = await runInProcess(['operation', 'list', '--dir', folder.path]);

    const [heading, row = '', reason] = run.stdout.split('\n');
    assert.equal(run.code, 0);
    assert.match(heading ?? '', /^NAME {6}PHASE {7}STAGE {6}CREATED {5}TARGETS$/);
    assert.match(row, /^rotate-1 {2}InProgress {2}Accepting {2}20[\d-]{8} {2}talos,kubernetes$/);
    assert.equal(reason, 'rotate-1: ProvingMachine: cp2: waiting for a new kube-apiserver');
  });

  it('prints an empty JSON list if there are no operations', async () => {
    using folder = aClusterFolder();

    const run = await runInProcess(['operation', 'list', '--dir', folder.path, '-o', 'json']);

    assert.deepEqual([run.code, JSON.parse(run.stdout)], [0, { items: [] }]);
  });
});

describe('ichor operation get', () => {
  it('prints the stored operation unchanged with -o json', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Issuing');

    const run = await runInProcess(['operation', 'get', 'rotate-1', '--dir', folder.path, '-o', 'json']);

    assert.deepEqual(JSON.parse(run.stdout), await opened.readOperation('rotate-1'));
  });

  it.each(['rotate-2', 'Rotate_1', '../rotate-1'])(
    'exits with code 9 and lists the existing operations for the unknown name %s',
    async (name) => {
      using folder = aClusterFolder();
      await store(folder.path, 'Issuing');

      const run = await runInProcess(['operation', 'get', name, '--dir', folder.path]);

      assert.deepEqual(
        [run.code, run.stderr],
        [9, `error: operation ${name} not found; existing operations: rotate-1\n`],
      );
    },
  );
});

describe('ichor operation explain', () => {
  it('shows the status reason of an operation, what to do, how to resume and the latest status changes', async () => {
    using folder = aClusterFolder();
    await store(folder.path, 'Accepting');

    const run = await runInProcess(['operation', 'explain', '--stored', '--dir', folder.path]);

    assert.equal(run.code, 0);
    const lines = run.stdout.split('\n');
    assert.ok(lines.includes('reason      ProvingMachine'), run.stdout);
    assert.ok(lines.includes('message     cp2: waiting for a new kube-apiserver'), run.stdout);
    assert.ok(
      lines.some((line) => line.startsWith('what to do  Nothing. This is a normal step.')),
      run.stdout,
    );
    assert.ok(lines.at(-2)?.endsWith(`To resume it, run: ichor cluster rotate --dir ${folder.path}`), run.stdout);
    assert.deepEqual(lines.slice(lines.indexOf('last 2 changes:')).slice(0, 5), [
      'last 2 changes:',
      'TIME                      STAGE      REASON          MESSAGE',
      '2026-11-05T11:58:00.000Z  Accepting  RecordWritten   stored',
      '2026-11-05T11:59:00.000Z  Accepting  ProvingMachine  cp2: waiting',
      '',
    ]);
  });

  it('prints the explanation and the phase of an operation as JSON with -o json', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Accepting');

    const run = await runInProcess(['operation', 'explain', '--stored', '--dir', folder.path, '-o', 'json']);

    const operation = await opened.readOperation('rotate-1');
    assert.ok(operation !== undefined);
    const { uid: _uid, phase, conditions: _conditions, runner, looked, ...explanation } = JSON.parse(run.stdout);
    assert.deepEqual(explanation, explain(operation));
    assert.deepEqual([phase, runner, looked], ['InProgress', null, 'stored']);
  });

  it('falls back to the stored status, and says why, if the cluster cannot be read', async () => {
    using folder = aClusterFolder();
    await store(folder.path, 'Accepting');

    const run = await runInProcess(['operation', 'explain', '--dir', folder.path]);

    assert.equal(run.code, 0, run.stderr);
    assert.match(run.stdout, /^source {6}stored status; cannot read the cluster: .*/m);
    assert.match(run.stdout, /^state {7}waiting, since 2026-11-05T11:59:00.000Z$/m);
    assert.match(run.stdout, /^next stage {2}Issuing: /m);
  });

  it('does not suggest resuming a completed operation', async () => {
    using folder = aClusterFolder();
    await store(folder.path, 'Done');

    const run = await runInProcess(['operation', 'explain', '--dir', folder.path]);

    assert.match(run.stdout, /^runner {6}none$/m);
  });

  it('names the process that holds the directory lock', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Accepting');
    await opened.acquireLock({ purpose: 'rotating certificate authorities' });

    const run = await runInProcess(['operation', 'explain', '--stored', '--dir', folder.path]);

    await opened.releaseLock();
    assert.match(
      run.stdout,
      new RegExp(`runner {6}process ${process.pid} on .* \\(rotating certificate authorities\\)`),
    );
  });
});

describe('an Ichor process that was killed while it held the directory lock', () => {
  it('is not shown by `ichor operation explain` as running the operation', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Accepting');
    await opened.acquireLock({ purpose: 'rotating certificate authorities' });
    const path = join(folder.path, 'lock', 'owner', '1');
    const owner = JSON.parse(readFileSync(path, 'utf8'));
    // The same PID with another start time belongs to a different process.
    writeFileSync(path, JSON.stringify({ ...owner, startedAt: '1' }));

    const run = await runInProcess(['operation', 'explain', '--stored', '--dir', folder.path]);

    assert.match(run.stdout, /runner {6}none/);
  });
});

describe('`ichor operation pause` and `ichor operation continue`', () => {
  it('set spec.paused, and can be repeated safely', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Issuing');

    const first = await runInProcess(['operation', 'pause', '--dir', folder.path]);
    const again = await runInProcess(['operation', 'pause', '--dir', folder.path]);
    const paused = await opened.readOperation('rotate-1');
    const on = await runInProcess(['operation', 'resume', '--dir', folder.path]);

    assert.deepEqual([first.code, again.code, on.code], [0, 0, 0]);
    assert.equal(
      first.stdout,
      `rotate-1 is paused in stage Issuing; resume it with ichor operation resume rotate-1 --dir ${folder.path}\n`,
    );
    assert.deepEqual([paused?.spec.paused, paused?.metadata.generation], [true, 2]);
    assert.equal((await opened.readOperation('rotate-1'))?.spec.paused, false);
    assert.equal(
      on.stdout,
      `rotate-1 resumed; no process is running it, so run ichor cluster rotate --dir ${folder.path}\n`,
    );
  });

  it('store the choice of --unreachable-endpoints in the spec', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Finalizing');
    const args = ['operation', 'continue', '--dir', folder.path];

    await runInProcess(args);
    const plain = await opened.readOperation('rotate-1');
    const report = await runInProcess([...args, '--unreachable-endpoints', 'report']);
    const reported = await opened.readOperation('rotate-1');
    const hold = await runInProcess([...args, '--unreachable-endpoints', 'hold']);
    const wrong = await runInProcess([...args, '--unreachable-endpoints', 'skip']);

    assert.deepEqual([report.code, hold.code, wrong.code], [0, 0, 2]);
    assert.equal(plain?.spec.unreachableEndpoints, undefined);
    assert.deepEqual([reported?.spec.unreachableEndpoints, reported?.spec.paused], ['Report', false]);
    assert.equal((await opened.readOperation('rotate-1'))?.spec.unreachableEndpoints, 'Hold');
  });

  it('store and show a new evacuation hook, and refuse one that is not executable', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Accepting', ['etcd']);
    const hook = join(folder.path, 'hook');
    writeFileSync(hook, '#!/bin/sh\ntouch ran\n', { mode: 0o600 });
    const args = ['operation', 'continue', '--dir', folder.path, '--evacuation-hook', 'hook'];

    const refused = await runInProcess(args, { directory: folder.path });
    chmodSync(hook, 0o700);
    const taken = await runInProcess(args, { directory: folder.path });
    await runInProcess(['operation', 'pause', '--dir', folder.path]);
    const get = await runInProcess(['operation', 'get', '--dir', folder.path]);
    const explained = await runInProcess(['operation', 'explain', '--stored', '--dir', folder.path]);

    assert.deepEqual(
      [refused.code, refused.stderr],
      [2, `error: --evacuation-hook: ${hook} cannot be executed: EACCES\nNothing was changed.\n`],
    );
    assert.equal(taken.code, 0, taken.stderr);
    assert.equal((await opened.readOperation('rotate-1'))?.spec.evacuationHook, hook);
    for (const { stdout } of [get, explained])
      assert.ok(stdout.includes(`\nhook        ${hook}, around each reboot\n`), stdout);
    assert.ok(!existsSync(join(folder.path, 'ran')));
  });

  it('make `ichor operation list`, `get` and `explain` show a pause even if no process runs the operation', async () => {
    using folder = aClusterFolder();
    await store(folder.path, 'Issuing');
    await runInProcess(['operation', 'pause', '--dir', folder.path]);

    const [list, get, explained] = [
      await runInProcess(['operation', 'list', '--dir', folder.path]),
      await runInProcess(['operation', 'get', '--dir', folder.path]),
      await runInProcess(['operation', 'explain', '--stored', '--dir', folder.path]),
    ];

    assert.match(list.stdout, /^rotate-1 {2}Paused {2}Issuing /m);
    assert.match(get.stdout, /^phase {7}InProgress, paused$/m);
    assert.match(explained.stdout, /^reason {6}PausedByUser$/m);
    assert.match(explained.stdout, /^runner {6}none$/m);
  });

  it('work while another process holds the directory lock', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Issuing');
    await opened.acquireLock({ purpose: 'rotating certificate authorities' });

    const run = await runInProcess(['operation', 'pause', '--dir', folder.path]);

    await opened.releaseLock();
    assert.equal(run.code, 0);
  });

  it('are refused for a finished operation', async () => {
    using folder = aClusterFolder();
    await store(folder.path, 'Done');

    const run = await runInProcess(['operation', 'pause', 'rotate-1', '--dir', folder.path]);

    assert.deepEqual(
      [run.code, run.stderr],
      [4, 'error: the operation rotate-1 has finished (Completed); there is nothing to pause\n'],
    );
  });
});

describe('ichor operation delete', () => {
  it.each([
    ['Issuing', ['talos', 'kubernetes'], 'certificates of the new kubernetes CA are already in use'],
    ['Issuing', ['etcd'], 'certificates of the new etcd CA are already in use'],
    ['Dropping', ['talos'], 'nodes no longer trust the old CAs'],
    ['Finalizing', ['talos'], 'nodes no longer trust the old CAs'],
  ] as const)(
    'is refused past the point of no return, with an error that names the stage (stage %s, targets %j)',
    async (stage, targets, why) => {
      using folder = aClusterFolder();
      const opened = await store(folder.path, stage, targets);

      const run = await runInProcess(['operation', 'delete', '--yes', '--dir', folder.path]);

      assert.equal(run.code, 4);
      assert.equal(
        run.stderr,
        `error: rotate-1 is in stage ${stage}, past its point of no return: ${why}\nFinish the rotation. You can delete the operation after it completes.\n`,
      );
      assert.equal((await opened.readOperation('rotate-1'))?.metadata.deletionTimestamp, undefined);
    },
  );

  it('marks an operation for deletion, and leaves the rollback to the process that is running the operation', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Accepting');
    await opened.acquireLock({ purpose: 'rotating certificate authorities' });

    const run = await runInProcess(['operation', 'delete', '--yes', '--dir', folder.path]);

    await opened.releaseLock();
    assert.equal(run.code, 0);
    assert.match(run.stdout, /^rotate-1 is marked for deletion; process \d+ on .* will roll it back\n$/);
    assert.notEqual((await opened.readOperation('rotate-1'))?.metadata.deletionTimestamp, undefined);
  });

  it('removes a completed operation', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Done');

    const run = await runInProcess(['operation', 'delete', '--dir', folder.path], { answers: [true] });

    assert.deepEqual(
      [run.code, run.questions],
      [0, [`Cluster ${basename(folder.path)} (endpoint unknown): Delete the completed operation rotate-1?`]],
    );
    assert.deepEqual(await opened.listOperations(), []);
  });

  it('changes nothing if the user declines or cannot be prompted', async () => {
    using folder = aClusterFolder();
    const opened = await store(folder.path, 'Accepting');

    const no = await runInProcess(['operation', 'abort', '--dir', folder.path], { answers: [false] });
    const nobody = await runInProcess(['operation', 'delete', '--dir', folder.path]);

    assert.deepEqual([no.code, nobody.code], [3, 3]);
    assert.equal((await opened.readOperation('rotate-1'))?.metadata.deletionTimestamp, undefined);
  });
});
