import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { aBundleDocument, bundleFixture } from '../../../test/builders/bundle.ts';
import { MADE_AT } from '../../../test/builders/certificates.ts';
import {
  aCliEnvironment,
  aClusterFolder,
  aFolder,
  type CliOptions,
  type CliRun,
  type TestFolder,
} from '../../../test/builders/cli.ts';
import { aKubeconfig } from '../../../test/builders/kubeconfig.ts';
import { createManualClock, passTime } from '../../../test/builders/manual-clock.ts';
import { ONE_ADDRESS, oneMachine } from '../../../test/builders/one-machine.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { openEmbeddedStore } from '../../store/index.ts';
import { openPinoLogger } from '../../telemetry/index.ts';
import { runCli } from '../run-cli.ts';

/** A cluster of one control plane, its directory, and commands that are run in it. */
async function aCluster(folder: TestFolder) {
  const { bundle } = await aBundleDocument();
  const clock = createManualClock(MADE_AT);
  const machine = oneMachine(bundle, clock);
  writeFileSync(
    join(folder.path, 'talosconfig'),
    await aTalosconfig(bundle.talos, MADE_AT, { endpoints: [ONE_ADDRESS] }),
    { mode: 0o600 },
  );
  const run = async (argv: readonly string[], options: CliOptions = {}): Promise<CliRun> => {
    const made = aCliEnvironment({
      directory: folder.path,
      connections: machine.connections,
      ...options,
      now: MADE_AT,
    });
    // One clock for the cluster and for all commands.
    const command = runCli(argv, { ...made.environment, clock });
    const code = await passTime(clock, command);
    return { code, ...made.printed, questions: made.questions };
  };
  const store = await openEmbeddedStore({ directory: folder.path, clock });
  return { bundle, machine, run, store };
}

const ROTATE = ['cluster', 'rotate-ca', '--ca', 'talos'];

/** The private keys of a bundle as they appear in files. No output may contain one. */
function keyTexts(bundle: SecretsBundle): string[] {
  return [bundle.talos, bundle.kubernetes, bundle.etcd, bundle.aggregator].map(({ key }) =>
    Buffer.from(key.expose()).toString('base64'),
  );
}

describe('ichor cluster rotate-ca', () => {
  it('completes with --yes --follow, acknowledges the hand-off itself and writes new credentials', async () => {
    using folder = aClusterFolder();
    const { bundle, run, store, machine } = await aCluster(folder);

    const metrics = join(folder.path, 'ichor.prom');
    const done = await run([...ROTATE, '--yes', '--follow', '--verbose', '--metrics-file', metrics]);

    assert.equal(done.code, 0, done.stderr + done.stdout);
    assert.ok(done.stdout.includes(`kubectl: ichor cluster credentials --merge --dir ${folder.path}\n`), done.stdout);
    assert.match(readFileSync(metrics, 'utf8'), /stage="Done",phase="Completed",state="done",reason="Completed"\} 1\n/);
    const after = (await store.readBundle()).bundle;
    assert.notEqual(after.talos.certificate.fingerprint, bundle.talos.certificate.fingerprint);
    assert.equal(after.kubernetes.certificate.fingerprint, bundle.kubernetes.certificate.fingerprint);
    const { contexts } = parseTalosconfig(readFileSync(join(folder.path, 'talosconfig'), 'utf8'), 'talosconfig');
    assert.deepEqual(
      contexts.home?.trust.map((ca) => ca.fingerprint),
      [after.talos.certificate.fingerprint],
    );
    assert.deepEqual(contexts.home?.endpoints, [ONE_ADDRESS]);
    const left = readdirSync(folder.path).filter((name) => /\.(old|new)$|rotation\.yaml|previous/.test(name));
    assert.deepEqual(left, []);
    assert.equal(machine.applied.length, 3);
    const lines = done.stdout.split('\n');
    const short = (print: string) => print.slice(0, 16);
    assert.ok(
      lines.includes(
        `  talos: ${short(bundle.talos.certificate.fingerprint)} -> ${short(after.talos.certificate.fingerprint)}`,
      ),
      done.stdout,
    );
    assert.ok(lines.includes(`  - cp1: talos ${short(after.talos.certificate.fingerprint)}`), done.stdout);
    for (const key of [...keyTexts(bundle), ...keyTexts(after)]) assert.ok(!(done.stdout + done.stderr).includes(key));
  });

  it.each([[[...ROTATE, '--yes', '--follow']], [['cluster', 'credentials']]])(
    'copies the server and proxies from the default talosconfig and kubeconfig into new credential files: %j',
    async (argv) => {
      using folder = aClusterFolder();
      using home = aFolder();
      const { bundle, run, store } = await aCluster(folder);
      const env = { TALOSCONFIG: join(home.path, 'talosconfig'), KUBECONFIG: join(home.path, 'kubeconfig') };
      const talosconfig = readFileSync(join(folder.path, 'talosconfig'), 'utf8');
      rmSync(join(folder.path, 'talosconfig'));
      writeFileSync(env.TALOSCONFIG, `${talosconfig}        proxy-url: socks5://127.0.0.1:1080\n`);
      const server = 'https://127.0.0.1:16443\n      tls-server-name: api\n      proxy-url: http://127.0.0.1:3128';
      writeFileSync(env.KUBECONFIG, (await aKubeconfig(bundle.kubernetes, MADE_AT, { server })).expose());

      const done = await run(argv, { env });

      assert.equal(done.code, 0, done.stderr + done.stdout);
      // The proxy and server settings must carry over into the new talosconfig and kubeconfig, which `store` now reads.
      assert.deepEqual(await store.access(), {
        talosProxy: 'socks5://127.0.0.1:1080',
        talosProxySource: join(folder.path, 'talosconfig'),
        kubernetesProxy: 'http://127.0.0.1:3128',
        kubernetesProxySource: join(folder.path, 'kubeconfig'),
        kubeconfigServer: { server: 'https://127.0.0.1:16443', serverName: 'api' },
      });
    },
  );

  it.each(['--dry-run', '--yes'])('refuses a SOPS-encrypted kubeconfig up front, with %s', async (flag) => {
    using folder = aClusterFolder();
    const { run, store, machine } = await aCluster(folder);
    writeFileSync(join(folder.path, 'kubeconfig'), 'clusters: []\nsops: {mac: "ENC[AES256_GCM,data:x]"}\n', {
      mode: 0o600,
    });

    const refused = await run([...ROTATE, flag]);

    assert.equal(refused.code, 6);
    assert.match(refused.stderr, /kubeconfig is encrypted with SOPS/);
    assert.deepEqual([machine.applied, await store.listOperations()], [[], []]);
  });

  it('suggests commands that work from another directory, even if --k8s-endpoint was given', async () => {
    using folder = aClusterFolder();
    const { run } = await aCluster(folder);
    writeFileSync(join(folder.path, 'imported-from.json'), '{"kind": "terraform"}');
    const rotate = [...ROTATE, '--k8s-endpoint', ONE_ADDRESS];
    using elsewhere = aFolder();
    const paste = async ({ stdout, stderr }: CliRun, command: string): Promise<void> => {
      const [, line = ''] = new RegExp(`(?: {2}|: )ichor (${command} .*)`).exec(stdout + stderr) ?? [];
      const pasted = await run(line.split(' '), { directory: elsewhere.path });
      assert.equal(pasted.code, 0, `${command}: ${line}\n${pasted.stderr}`);
    };

    await paste(await run([...rotate, '--yes']), 'cluster bundle-export');
    await run(['operation', 'pause']);
    await paste(await run([...rotate, '--dry-run']), 'operation explain');
    await paste(await run([...rotate, '--yes']), 'operation resume');
  });

  it('warns in the plan that secrets.yaml takes precedence over a talhelper bundle', async () => {
    using folder = aClusterFolder();
    const { run } = await aCluster(folder);
    writeFileSync(join(folder.path, 'talsecret.sops.yaml'), 'sops: {}\n');

    const { stdout } = await run([...ROTATE, '--dry-run']);

    assert.match(stdout, /new keys in secrets\.yaml, not in talsecret\.sops\.yaml\. .* move secrets\.yaml out/);
  });

  it('exits with code 5 at an unattended hand-off, and resumes once the new credentials are acknowledged', async () => {
    using folder = aClusterFolder();
    const { run, store } = await aCluster(folder);

    const { size } = statSync(join(folder.path, 'talosconfig'));
    const stopped = await run([...ROTATE, '--yes']);
    const [waiting] = await store.listOperations();
    const offered = readdirSync(folder.path)
      .filter((name) => name.endsWith('.new'))
      .sort();
    const early = await run(['cluster', 'credentials', '--merge']);
    await run(['operation', 'pause']);
    const paused = await run(['cluster', 'credentials', '--acknowledge']);
    await run(['operation', 'continue']);
    const taken = await run(['cluster', 'credentials', '--acknowledge']);
    const kept = Object.fromEntries(
      readdirSync(folder.path)
        .filter((name) => name.endsWith('.old'))
        .map((name) => [name, statSync(join(folder.path, name)).size]),
    );
    const another = await run(['cluster', 'rotate-ca', 'another', '--yes']);
    const done = await run(['cluster', 'rotate', '--yes', '--unreachable-endpoints', 'report', '--restart-workloads']);

    const [ended] = await store.listOperations();
    assert.deepEqual(ended?.spec, { ...waiting?.spec, unreachableEndpoints: 'Report', restartWorkloads: 'Rolling' });
    assert.deepEqual(
      [another.code, another.stderr.split('\n')[0]],
      [4, 'error: "another" does not match: this cluster is "seed" according to its control planes'],
    );
    assert.equal(stopped.code, 5, stopped.stderr + stopped.stdout);
    assert.equal(waiting?.status.stage, 'AwaitingCredentials');
    assert.deepEqual(offered, ['kubeconfig.new', 'talosconfig.new']);
    assert.equal(early.code, 4);
    assert.match(early.stderr, /^error: the operation rotate-ca-.* --merge would merge the old ones\n/);
    assert.match(paused.stdout, /^operation \S+: it is paused; resume it with ichor operation resume rotate-ca-/m);
    assert.equal(taken.code, 0, taken.stderr);
    assert.match(taken.stdout, /^operation \S+: no process is running it, so run ichor cluster rotate --dir \S+\n$/m);
    assert.match(taken.stdout, /^Hand-off complete\. .*\nThe apid log of cp1 could not be read in full/);
    // The hand-off ran twice. The kubeconfig from the first one must not be saved as the pre-rotation kubeconfig.
    assert.deepEqual(kept, { 'kubeconfig.old': 0, 'talosconfig.old': size });
    assert.equal(done.code, 0, done.stderr);
    assert.match(done.stdout, new RegExp(`^Cluster home .*\nResuming operation ${waiting?.metadata.name} \\(uid `));
    assert.equal((await store.listOperations()).length, 1);
  });

  it('refuses to start unless it knows every age recipient of secrets.yaml', async () => {
    using folder = aClusterFolder();
    const { run, store } = await aCluster(folder);
    writeFileSync(join(folder.path, 'secrets.yaml'), bundleFixture('secrets-two-recipients.age'));
    writeFileSync(join(folder.path, 'identity.txt'), bundleFixture('identity.txt'));
    const [mine = ''] = /age1\w+/.exec(String(bundleFixture('identity.txt'))) ?? [];
    const other = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
    const rotate = (...more: string[]) => run([...ROTATE, '--identity', 'identity.txt', ...more]);

    const refused = [await rotate('--yes'), await rotate('--dry-run'), await rotate('--yes', '--recipient', other)];
    const named = await rotate('--dry-run', '--recipient', mine, '--recipient', other);

    assert.deepEqual(
      refused.map(({ code }) => code),
      [4, 4, 4],
    );
    assert.match(refused[0]?.stderr ?? '', /is encrypted for 2 recipients and only 1 are known here/);
    assert.match(refused[0]?.stderr ?? '', /--recipient age1…,age1…\. Nothing was changed\.\n$/);
    assert.equal(named.code, 0, named.stderr);
    assert.deepEqual(await store.listOperations(), []);
  });

  it('keeps `ichor cluster credentials` from changing files while rotation.yaml exists without an operation', async () => {
    using folder = aClusterFolder();
    const { run } = await aCluster(folder);
    await run([...ROTATE, '--yes']);
    const early = await run(['cluster', 'credentials', '--acknowledge']);
    rmSync(join(folder.path, 'operations'), { recursive: true });
    const texts = () => readdirSync(folder.path).map((name) => [name, statSync(join(folder.path, name)).mtimeMs]);
    const before = texts().filter(([name]) => /config/.test(String(name)));

    const looked = await run(['cluster', 'credentials']);

    assert.deepEqual([early.code, looked.code], [0, 0], looked.stderr);
    assert.match(looked.stdout, /^rotation\.yaml holds the new CAs of an unfinished rotation/m);
    assert.deepEqual(
      texts().filter(([name]) => /config/.test(String(name))),
      before,
    );
  });

  it('keeps a rotation.yaml left by a removed operation when a new, still Pending operation is deleted', async () => {
    using folder = aClusterFolder();
    const { run, store, machine } = await aCluster(folder);
    await run([...ROTATE, '--yes']);
    rmSync(join(folder.path, 'operations'), { recursive: true });
    const { spec } = anOperation({ stage: 'Pending', targets: ['talos'] });
    await store.createOperation({ name: 'rotate-2', spec, finalizers: [ROTATION_FINALIZER] });
    const applied = machine.applied.length;

    const deleted = await run(['operation', 'delete', '--yes']);

    assert.equal(deleted.code, 0, deleted.stderr);
    assert.match(deleted.stdout, /^rotate-2 deleted\. Kept rotation\.yaml: nodes may already use its CAs/m);
    assert.deepEqual([machine.applied.length, await store.listOperations()], [applied, []]);
    assert.notEqual((await store.readState()).record, undefined);
  });

  it('makes `ichor cluster credentials --merge` fail during the Accepting stage, before new credentials are issued', async () => {
    using folder = aClusterFolder();
    const { run, store } = await aCluster(folder);
    const { spec, status } = anOperation({ stage: 'Accepting', targets: ['talos'] });
    const created = await store.createOperation({ name: 'rotate-1', spec });
    await store.updateOperation(created, { status: { ...status, phase: 'InProgress' } });

    const early = await run(['cluster', 'credentials', '--merge']);

    assert.equal(early.code, 4);
    assert.match(early.stderr, /^error: the operation rotate-1 is in stage Accepting and will issue new cred/);
  });

  it('prompts before the start and at the hand-off, and stops at the hand-off if the user declines', async () => {
    using folder = aClusterFolder();
    const { run } = await aCluster(folder);

    const stopped = await run(ROTATE, { answers: [true, false] });

    assert.equal(stopped.code, 5, stopped.stderr);
    const [heading] = stopped.stdout.split('\n');
    assert.match(heading ?? '', /^Cluster seed \(https:\S+\)$/);
    assert.deepEqual(stopped.questions, [
      `${heading}: Start the rotation?`,
      `${heading}: Complete the hand-off? The old credentials will stop working.`,
    ]);
  });

  it('changes nothing if the user declines the plan or cannot be prompted', async () => {
    using folder = aClusterFolder();
    const { run, store, machine } = await aCluster(folder);

    const no = await run(ROTATE, { answers: [false] });
    const nobody = await run(ROTATE);

    assert.deepEqual([no.code, nobody.code], [3, 3]);
    assert.match(no.stdout, /^Cluster seed .*\nPlan: rotate talos\n/);
    assert.deepEqual([await store.listOperations(), machine.applied], [[], []]);
  });

  it('fails before the start if the metrics file cannot be written', async () => {
    using folder = aClusterFolder();
    const { run, store } = await aCluster(folder);

    const refused = await run([...ROTATE, '--yes', '--metrics-file', join(folder.path, 'no', 'file')]);

    assert.equal(refused.code, 2);
    assert.match(refused.stderr, /^error: --metrics-file: .* cannot be written: ENOENT: .*\nNothing was changed\.\n$/);
    assert.deepEqual(await store.listOperations(), []);
  });

  it('fails before the start if the log file cannot be written', async () => {
    using folder = aClusterFolder();
    const { run, store, machine } = await aCluster(folder);

    const refused = await run([...ROTATE, '--yes', '--log', folder.path], { openLog: openPinoLogger });

    assert.equal(refused.code, 2);
    assert.match(refused.stderr, /^error: --log: .* cannot be written: EISDIR: .*\nNothing was changed\.\n$/);
    assert.deepEqual([await store.listOperations(), machine.applied], [[], []]);
  });

  it('resumes from rotation.yaml after the operation was force-removed, unless --ca names different CAs than that file', async () => {
    using folder = aClusterFolder();
    const { run, store, bundle } = await aCluster(folder);
    await run([...ROTATE, '--yes']);
    const [before] = await store.listOperations();
    const made = (await store.readState()).record?.targets.talos?.certificate.fingerprint;
    rmSync(join(folder.path, 'operations'), { recursive: true });

    const other = await run(['cluster', 'rotate-ca', '--ca', 'etcd', '--yes']);
    const plan = await run(['cluster', 'rotate-ca', '--dry-run']);
    const done = await run(['cluster', 'rotate-ca', '--yes', '--follow']);

    assert.equal(other.code, 4);
    assert.match(
      other.stderr,
      /^error: rotation.yaml holds an unfinished rotation of talos, but you requested etcd\nNodes may already use its CAs. Finish that rotation first: ichor cluster rotate-ca --dir \S+\n$/,
    );
    assert.ok(plan.stdout.includes('Ichor resumes it with the same CAs'), plan.stdout);
    assert.equal(done.code, 0, done.stderr + done.stdout);
    const [after] = await store.listOperations();
    assert.notEqual(after?.metadata.uid, before?.metadata.uid);
    assert.deepEqual(after?.spec.caRotation?.targets, ['talos']);
    assert.equal((await store.readBundle()).bundle.talos.certificate.fingerprint, made);
    assert.notEqual(made, bundle.talos.certificate.fingerprint);
  });

  it.each([
    [1, 0, /^Dry run: .* Nothing was changed\.$/m],
    [100, 7, /^error: /m],
  ])('retries before it reports an unreachable API server (%i failed requests)', async (times, code, expected) => {
    using folder = aClusterFolder();
    const { run, machine } = await aCluster(folder);
    machine.failKubernetes(times);

    const looked = await run([...ROTATE, '--dry-run']);

    assert.match(looked.stdout + looked.stderr, expected);
    assert.equal(looked.code, code, looked.stderr);
  });

  it('lists unreachable node ports in the plan, and still completes with `--unreachable-endpoints report`', async () => {
    using folder = aClusterFolder();
    const { run, store, machine } = await aCluster(folder);
    machine.closePorts([50_001]);
    const where = `trustd of cp1 (${ONE_ADDRESS}:50001)`;

    const held = await run([...ROTATE, '--unreachable-endpoints', 'hold'], { answers: [false] });
    const done = await run([...ROTATE, '--yes', '--follow', '--unreachable-endpoints', 'report']);

    assert.ok(held.stdout.includes(`cannot reach ${where}. With --unreachable-endpoints hold`), held.stdout);
    assert.ok(done.stdout.includes(`${where}. These are verified indirectly`), done.stdout);
    assert.equal(done.code, 0, done.stderr);
    assert.match(done.stdout, /verified indirectly, from what the nodes report: trustd of cp1/);
    assert.equal((await store.listOperations())[0]?.spec.unreachableEndpoints, 'Report');
  });

  it('warns in the plan about kubelets whose serving certificates the Kubernetes CA signed', async () => {
    using folder = aClusterFolder();
    const { run } = await aCluster(folder);
    const warned =
      'These kubelets serve certificates signed by the Kubernetes CA (rotate-server-certificates): cp1. In Dropping each kubelet requests a new one, so the CSR approver must be running';

    const kubernetes = await run(['cluster', 'rotate-ca', '--ca', 'kubernetes'], { answers: [false] });
    const talos = await run(ROTATE, { answers: [false] });

    assert.ok(kubernetes.stdout.includes(warned), kubernetes.stdout + kubernetes.stderr);
    assert.equal(talos.stdout.includes('rotate-server-certificates'), false);
  });

  it('has the node validate the config of every stage in a dry run, and changes nothing', async () => {
    using folder = aClusterFolder();
    const { run, machine } = await aCluster(folder);
    const before = [machine.config(), readdirSync(folder.path).sort()];

    const dry = await run([...ROTATE, 'seed', '--dry-run', '-o', 'json']);

    assert.equal(dry.code, 0, dry.stderr);
    assert.deepEqual(
      machine.applied.map(({ dryRun }) => dryRun),
      [true, true, true],
    );
    assert.deepEqual([machine.config(), readdirSync(folder.path).sort()], before);
    const { dryRun, blocked, kubernetes } = JSON.parse(dry.stdout);
    // A rotation of the Talos CA makes no changes through the Kubernetes API.
    assert.deepEqual([blocked, kubernetes], [null, []]);
    assert.deepEqual(
      dryRun.map((each: { machine: string; stage: string; changes: boolean }) => [
        each.machine,
        each.stage,
        each.changes,
      ]),
      [
        ['cp1', 'Accepting', true],
        ['cp1', 'Issuing', true],
        ['cp1', 'Dropping', true],
      ],
    );
  });

  it('estimates the outage of a single control plane from the reboot times in the audit log', async () => {
    using folder = aClusterFolder();
    const { run } = await aCluster(folder);
    const line = { operation: 'rotate-1', stage: 'Accepting', machine: 'cp1', message: '' };
    const trail = [
      { ...line, time: '2026-01-01T00:00:00.000Z', effect: 'reboot', phase: 'before' },
      { ...line, time: '2026-01-01T00:01:30.000Z', effect: 'uncordon', phase: 'after', outcome: 'ok' },
    ];
    const outage = async (): Promise<string | undefined> => {
      // The prompt is not confirmed, so the command only prints the plan.
      const { stdout } = await run(['cluster', 'rotate-ca', '--ca', 'etcd']);
      return /while the only control plane reboots: .*/.exec(stdout)?.[0];
    };

    const before = await outage();
    writeFileSync(join(folder.path, 'audit.jsonl'), trail.map((each) => `${JSON.stringify(each)}\n`).join(''), {
      mode: 0o600,
    });

    assert.deepEqual(
      [before, await outage()],
      ['40 s', '1 min'].map((time) => `while the only control plane reboots: 2 times, about ${time} each.`),
    );
  });

  it('refuses a NAME that differs from the one that the nodes report', async () => {
    using folder = aClusterFolder();
    const { run, machine } = await aCluster(folder);

    const run1 = await run([...ROTATE.slice(0, 2), 'production', '--yes']);

    assert.equal(run1.code, 4);
    assert.match(run1.stderr, /"production" does not match: this cluster is ".*" according to its control planes/);
    assert.deepEqual(machine.applied, []);
  });

  it('refuses targets that differ from those of the operation in progress', async () => {
    using folder = aClusterFolder();
    const { run } = await aCluster(folder);
    await run([...ROTATE, '--yes']);

    const other = await run(['cluster', 'rotate-ca', '--ca', 'etcd', '--yes']);

    assert.equal(other.code, 4);
    assert.match(other.stderr, /is already rotating talos, but you requested etcd\nFinish it first/);
  });

  it('exits with code 8 and names the process that holds the directory lock', async () => {
    using folder = aClusterFolder();
    const { run, store } = await aCluster(folder);
    await store.acquireLock({ purpose: 'a test' });

    const locked = await run([...ROTATE, '--yes']);

    await store.releaseLock();
    assert.equal(locked.code, 8);
    assert.match(locked.stderr, new RegExp(`process ${process.pid} on .* has held the lock since .* \\(a test\\)`));
  });

  it('stops safely when interrupted, and then resumes the same operation', async () => {
    using folder = aClusterFolder();
    const { run, store } = await aCluster(folder);
    const leaving = new AbortController();
    leaving.abort();

    const left = await run([...ROTATE, '--yes', '--follow'], { interrupted: leaving.signal });
    const [standing] = await store.listOperations();
    const goneOn = await run([...ROTATE, '--yes']);

    assert.equal(left.code, 130);
    assert.match(left.stdout, /Stopped safely\. Run the same command to resume\.\n/);
    assert.equal(goneOn.code, 5, goneOn.stderr);
    assert.deepEqual(
      (await store.listOperations()).map((each) => each.metadata.uid),
      [standing?.metadata.uid],
    );
  });

  it('exits with code 10 and restores the credentials if its operation is deleted', async () => {
    using folder = aClusterFolder();
    const { run, store } = await aCluster(folder);
    const before = readFileSync(join(folder.path, 'talosconfig'), 'utf8');

    const deleteFirst = async () => {
      const [operation] = await store.listOperations();
      await store.deleteOperation(operation?.metadata.name ?? '');
      return false;
    };

    // There are two prompts: to start, and to switch to the new credentials.
    const ended = await run([...ROTATE, '--follow'], { answers: [true, deleteFirst] });

    assert.equal(ended.code, 10, ended.stderr + ended.stdout);
    assert.match(ended.stdout, /The operation was deleted and the rotation was rolled back/);
    assert.deepEqual(await store.listOperations(), []);
    assert.equal(readFileSync(join(folder.path, 'talosconfig'), 'utf8'), before);
  });

  it('waits for an API server that restarts during the hand-off, and says so once', async () => {
    using folder = aClusterFolder();
    const { run, machine } = await aCluster(folder);
    await run([...ROTATE, '--yes']);
    machine.failKubernetes(6);

    const taken = await run(['cluster', 'credentials', '--acknowledge']);

    assert.equal(taken.code, 0, taken.stderr);
    assert.equal(taken.stdout.split('\n').filter((line) => line === 'waiting for the Kubernetes API').length, 1);
  });

  it('cannot be acknowledged in advance: `ichor cluster credentials --acknowledge` fails if no operation is in progress', async () => {
    using folder = aClusterFolder();
    const { run, store } = await aCluster(folder);

    const early = await run(['cluster', 'credentials', '--acknowledge']);

    assert.equal(early.code, 4);
    assert.equal(
      early.stderr,
      'error: no operation is in progress; the hand-off can only be completed in stage AwaitingCredentials\nTry again once it has reached that stage.\nNothing was changed.\n',
    );
    assert.deepEqual(await store.listOperations(), []);
  });
});

describe('a node that reverts to its config from the Issuing stage after a rotation has completed', () => {
  it('is reported as drift, and blocks the next rotation until the node has the final config', async () => {
    using folder = aClusterFolder();
    const { run, bundle, machine, store } = await aCluster(folder);
    await run([...ROTATE, '--yes', '--follow']);
    const [, issuing, dropping] = machine.applied;
    const [{ metadata } = { metadata: { name: '' } }] = await store.listOperations();
    const old = bundle.talos.certificate.fingerprint.slice(0, 16);
    const why = `cp1, talos: the configuration accepts ${old}, which the operation ${metadata.name} replaced; remove it from the accepted CAs`;

    machine.putBack(issuing?.config ?? '');
    const status = await run(['cluster', 'status']);
    const next = await run([...ROTATE, '--dry-run']);
    machine.putBack(dropping?.config ?? '');
    const mended = await run(['cluster', 'status']);
    const free = await run([...ROTATE, '--dry-run']);

    assert.ok(status.stdout.includes(`drift:\n  cp1, talos: still accepts the retired CA ${old}`), status.stdout);
    assert.ok(next.stdout.includes(`The rotation cannot start: ${why}`), next.stdout);
    assert.match(mended.stdout, /^no drift$/m);
    assert.doesNotMatch(free.stdout, /cannot start/);
  });
});

describe('`ichor operation delete` on a rotation that no process is running', () => {
  it('aborts the rotation, removes the rotation record and restores the previous credentials', async () => {
    using folder = aClusterFolder();
    const { run, store, bundle } = await aCluster(folder);
    const before = readFileSync(join(folder.path, 'talosconfig'), 'utf8');
    await run([...ROTATE, '--yes']);

    const deleted = await run(['operation', 'delete', '--yes']);

    assert.equal(deleted.code, 0, deleted.stderr);
    assert.deepEqual(await store.listOperations(), []);
    assert.equal((await store.readState()).record, undefined);
    assert.equal((await store.readBundle()).bundle.talos.certificate.fingerprint, bundle.talos.certificate.fingerprint);
    assert.equal(readFileSync(join(folder.path, 'talosconfig'), 'utf8'), before);
    assert.deepEqual(
      readdirSync(folder.path).filter((name) => /\.(old|new)$|rotation\.yaml/.test(name)),
      [],
    );
  });
});

describe('a talosconfig that was lost', () => {
  it('is reissued from secrets.yaml by the command that the error suggests', async () => {
    using folder = aClusterFolder();
    const { run, bundle } = await aCluster(folder);
    rmSync(join(folder.path, 'talosconfig'));

    const lost = await run([...ROTATE, '--yes']);
    const made = await run(['cluster', 'credentials', '--endpoint', ONE_ADDRESS]);

    assert.equal(lost.code, 6);
    assert.match(
      lost.stderr,
      /\nTo issue a new talosconfig from the bundle, run: ichor cluster credentials --endpoint/,
    );
    assert.equal(made.code, 0, made.stderr);
    const { context, contexts } = parseTalosconfig(
      readFileSync(join(folder.path, 'talosconfig'), 'utf8'),
      'talosconfig',
    );
    assert.deepEqual(contexts[context]?.endpoints, [ONE_ADDRESS]);
    assert.deepEqual(
      contexts[context]?.trust.map((ca) => ca.fingerprint),
      [bundle.talos.certificate.fingerprint],
    );
  });
});

describe('ichor cluster status', () => {
  it('shows the CAs, the nodes and no drift, as text and as JSON', async () => {
    using folder = aClusterFolder();
    const { run, bundle } = await aCluster(folder);

    const asText = await run(['cluster', 'status']);
    const asJson = JSON.parse((await run(['cluster', 'status', '-o', 'json'])).stdout);

    assert.equal(asText.code, 0, asText.stderr);
    assert.ok(
      asText.stdout.includes(`talos                  ${bundle.talos.certificate.fingerprint.slice(0, 16)}  `),
      asText.stdout,
    );
    assert.ok(asText.stdout.includes('no drift\nno operation is in progress\n'), asText.stdout);
    assert.deepEqual(asJson.machines[0].standing, {
      talos: 'Before',
      kubernetes: 'Before',
      etcd: 'Before',
      'kubernetes-aggregator': 'Before',
    });
    assert.deepEqual(asJson.machines[0].trusted.talos, [bundle.talos.certificate.fingerprint]);
  });
});
