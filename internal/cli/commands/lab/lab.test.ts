import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, expect, it } from 'vitest';
import { openBundle } from '../../../../pkg/bundle/index.ts';
import { shellQuote } from '../../../../pkg/files/index.ts';
import { aFolder, type CliRun, runInProcess } from '../../../../test/builders/cli.ts';
import { describeReal } from '../../../../test/support/real.ts';
import { type LabStatus, readLabRecord } from '../../../lab/index.ts';
import { writeConfiguration } from '../../../simulator/index.ts';

/** Every lab in this file has one control plane, because these tests do not depend on the number. */
const SMALL = ['--control-planes', '1', '--workers', '0', '--boot-seconds', '0.5'];

const folder = aFolder();
const directory = join(folder.path, 'lab');

afterEach(async () => {
  // Stop any lab that a failed test left running.
  await runInProcess(['lab', 'down', directory]);
  rmSync(directory, { recursive: true, force: true });
});

afterAll(() => folder[Symbol.dispose]());

async function lab(...argv: readonly string[]): Promise<CliRun> {
  return runInProcess(['lab', ...argv], { directory });
}

async function up(...flags: readonly string[]): Promise<LabStatus> {
  const run = await runInProcess(['lab', 'up', directory, ...SMALL, ...flags, '-o', 'json']);
  assert.equal(run.code, 0, run.stderr);
  return JSON.parse(run.stdout) as LabStatus;
}

async function status(): Promise<LabStatus> {
  const run = await lab('status', '-o', 'json');
  assert.equal(run.code, 0, run.stderr);
  return JSON.parse(run.stdout) as LabStatus;
}

async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  await expect.poll(holds, { message: `waited until ${what}` }).toBe(true);
}

function isGone(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch {
    return true;
  }
}

describeReal('ichor lab', { loopback: true }, () => {
  it('registers the lab with a controller, and ends that with the lab', async () => {
    const { controller } = await up('--controller');
    assert.ok(controller?.pid);
    const run = await runInProcess(['operation', 'list', '--cluster', 'prod', '--kubeconfig', controller.kubeconfig]);
    assert.equal(run.code, 0, run.stderr);
    assert.equal(statSync(controller.kubeconfig).mode & 0o777, 0o600);

    await lab('down');

    assert.ok(isGone(controller.pid));
    assert.ok(!existsSync(directory));
  });

  it("prints a link to the controller's web UI, which needs its token and survives a restart", async () => {
    const { controller } = await up('--controller');
    assert.ok(controller?.pid);
    const { origin, hostname, hash } = new URL(controller.ui);
    const signedIn = { authorization: `Bearer ${hash.replace('#token=', '')}`, origin };
    const list = (headers: Record<string, string>): Promise<Response> =>
      fetch(`${origin}/ichor.v1.RotationService/ListClusters`, {
        ...{ method: 'POST', body: '{}' },
        headers: { 'content-type': 'application/json', ...headers },
      });
    const underAnotherName = new Promise((resolve) => {
      get(controller.metrics, { headers: { host: 'example.com' } }, (reply) => resolve(reply.resume().statusCode));
    });

    assert.equal(hostname, '127.0.0.1');
    expect((await lab('status')).stdout).toContain(`  web UI   ${controller.ui}\n  metrics  ${controller.metrics}\n`);
    expect(await (await list(signedIn)).text()).toContain('"prod"');
    expect(await (await fetch(controller.metrics)).text()).toMatch(/^ichor_/m);
    assert.equal((await list({})).status, 401);
    assert.equal((await list({ authorization: 'Bearer wrong' })).status, 401);
    assert.equal((await list({ ...signedIn, origin: 'http://example.com' })).status, 403);
    assert.equal(await underAnotherName, 403);
    expect(readFileSync(controller.log, 'utf8')).not.toContain(hash.replace('#token=', ''));

    process.kill(controller.pid, 'SIGKILL');
    await until('the controller is replaced', async () => (await status()).controller?.pid !== controller.pid);
    await until('the link works again', async () => (await list(signedIn)).ok);
  });

  it('leaves no controller behind when the lab is killed', async () => {
    const { pid, controller } = await up('--controller');

    process.kill(pid, 'SIGKILL');

    await until('the controller has exited', () => isGone(controller?.pid ?? process.pid));
  });

  it('adds, moves, renames and replaces a worker, but refuses to replace the only control plane', async () => {
    await up();
    const isReady = async (name: string) =>
      (await status()).machines.some((each) => each.name === name && each.state === 'running' && each.node === 'Ready');
    async function change(name: string, ...argv: string[]): Promise<string> {
      const run = await lab(...argv, '-o', 'json');
      assert.equal(run.code, 0, run.stderr);
      await until(`${name} is Ready`, () => isReady(name));
      return JSON.parse(run.stdout).address;
    }
    const planeConfig = join(directory, 'lab', 'cp1.yaml');
    const workerConfig = join(folder.path, 'worker.yaml');
    const { bundle } = await openBundle(readFileSync(join(directory, 'secrets.yaml')), { path: 'secrets.yaml' });
    writeFileSync(workerConfig, writeConfiguration({ role: 'worker', shape: 'typed', bundle, hostname: 'w1' }));

    assert.match((await lab('add', 'worker', '--config', planeConfig)).stderr, /is that of a controlplane/);
    assert.match((await lab('replace', 'cp1')).stderr, /etcd would lose its quorum/);
    const first = await change('w1', 'add', 'worker', '--config', workerConfig);
    assert.notEqual(await change('w1', 'move', 'w1'), first);
    await change('w5', 'move', 'w1', 'w5');
    await change('w6', 'replace', 'w5', 'w6');

    const command = ['cmd/ichor/main.ts', 'cluster', 'status', '--dir', directory, '-o', 'json'];
    const { machines, incomplete } = JSON.parse((await promisify(execFile)(process.execPath, command)).stdout);
    assert.deepEqual(
      machines.map(({ name, problem }) => [name, problem]),
      [
        ['cp1', null],
        ['w6', null],
      ],
    );
    assert.match(incomplete, /Node w1 was left behind.*Node w5 was left behind/);
  });

  it('writes owner-only credential files, and removes the files of the lab on `ichor lab down`', async () => {
    const { pid, machines } = await up();
    const modes = ['secrets.yaml', 'talosconfig', 'kubeconfig', join('lab', 'control.sock')].map(
      (name) => statSync(join(directory, name)).mode & 0o777,
    );
    const run = await lab('down');

    assert.deepEqual(
      machines.map(({ name, state, node, etcd, apiServer }) => [name, state, node, etcd, apiServer]),
      [['cp1', 'running', 'Ready', 'leader', 'ready']],
    );
    assert.deepEqual(modes, [0o600, 0o600, 0o600, 0o600]);
    assert.equal(run.code, 0, run.stderr);
    assert.equal(existsSync(directory), false);
    await until('its process has ended', () => isGone(pid));
  });

  it('starts a simulated cluster that commands outside `ichor lab` can use', async () => {
    await up();

    const { stdout } = await promisify(execFile)(process.execPath, [
      'cmd/ichor/main.ts',
      ...['cluster', 'status', '--dir', directory],
    ]);

    assert.match(stdout, /^cluster lab in /);
    assert.match(stdout, /\ncp1 {3}controlplane {2}1\.14\.1 {3}Ready +in sync\n/);
  });

  it('opens a shell in which ichor, TALOSCONFIG and KUBECONFIG point to the lab', async () => {
    await up();
    const script = join(folder.path, 'a shell');
    writeFileSync(script, '#!/bin/sh\necho "$TALOSCONFIG $KUBECONFIG" > seen\nichor cluster status >> seen\n', {
      mode: 0o700,
    });

    const run = await runInProcess(['lab', 'shell', directory], {
      env: { SHELL: script, PATH: process.env.PATH ?? '' },
    });

    assert.equal(run.code, 0, run.stderr);
    const [files, cluster] = readFileSync(join(directory, 'seen'), 'utf8').split('\n');
    assert.equal(files, `${join(directory, 'talosconfig')} ${join(directory, 'kubeconfig')}`);
    assert.equal(cluster, `cluster lab in ${directory}`);
    rmSync(join(directory, 'seen'));
    await lab('down');
    assert.equal(existsSync(directory), false);
  });

  it('injects and clears a fault, and rejects unknown faults and nodes', async () => {
    await up();

    const list = await lab('break', '--list', '-o', 'json');
    const broken = await lab('break', 'etcd-stop', 'cp1');
    const ill = await status();
    const twice = await lab('break', 'etcd-stop', 'cp1');
    const nobody = await lab('break', 'etcd-stop', 'cp9');
    const nothing = await lab('break', 'gremlins', 'cp1');
    const mended = await lab('mend');
    const well = await status();

    assert.ok((JSON.parse(list.stdout) as { name: string }[]).some(({ name }) => name === 'frozen-apiserver'));
    assert.equal(
      broken.stdout,
      `etcd-stop on cp1; clear it with ichor lab mend etcd-stop cp1 --dir ${shellQuote(directory)}\n`,
    );
    assert.deepEqual(
      [ill.machines[0]?.etcd, ill.faults.map(({ fault, machine }) => `${fault} ${machine}`)],
      ['unhealthy', ['etcd-stop cp1']],
    );
    assert.deepEqual([twice.code, twice.stderr], [4, 'error: etcd-stop is already active on cp1\n']);
    assert.deepEqual([nobody.code, nobody.stderr], [2, 'error: unknown node cp9; valid nodes: cp1\n']);
    assert.match(nothing.stderr, /^error: unknown fault "gremlins"; valid faults: power-loss, /);
    assert.match(mended.stdout, /^cleared: etcd-stop on cp1 since /);
    assert.deepEqual(well.faults, []);
  });

  it('reboots a node and shows the reboot in `ichor lab logs`', async () => {
    await up();

    const reboot = await lab('reboot', 'cp1');
    await until('cp1 is back', async () => {
      const [machine] = (await status()).machines;
      return machine?.reboots === 1 && machine.apiServer === 'ready';
    });
    const logs = await lab('logs', 'cp1');
    const nobody = await lab('logs', 'cp9');

    assert.deepEqual([nobody.code, nobody.stderr], [2, 'error: unknown node cp9; valid nodes: cp1\n']);
    assert.equal(reboot.stdout, 'cp1 reboots\n');
    assert.match(logs.stdout, / cp1 {6}reboot begins\n(?:.*\n)* *.* cp1 {6}up in boot 2\n/);
  });

  it('cleans up after a killed lab process when the next lab starts', async () => {
    const { pid } = await up();
    process.kill(pid, 'SIGKILL');
    await until('the kernel has taken it', async () => (await readLabRecord(directory))?.isAlive === false);

    const dead = await lab('status');
    const again = await runInProcess(['lab', 'up', directory, ...SMALL]);

    assert.equal(dead.code, 4);
    assert.match(dead.stderr, /exited without cleaning up\nDelete its files with ichor lab down/);
    assert.equal(again.code, 0, again.stderr);
    assert.match(again.stdout, /^note: deleted the leftover files of an earlier lab\n/);
  });

  it('keeps the files that the lab did not create on `ichor lab down`, and names them', async () => {
    await up();
    writeFileSync(join(directory, 'notes.txt'), '');

    assert.match((await lab('down')).stdout, /\nNot deleted: notes.txt\n$/);
  });

  it('stops the lab process when the lab directory is removed', async () => {
    const { pid } = await up();

    rmSync(directory, { recursive: true });

    await until('its process has ended', () => isGone(pid));
    assert.equal(existsSync(directory), false);
  });

  it('refuses to start a lab in the directory of a running lab or a real cluster, and says why', async () => {
    await up();

    const second = await runInProcess(['lab', 'up', directory, ...SMALL]);
    const precious = aFolder();
    writeFileSync(join(precious.path, 'secrets.yaml'), 'precious');
    const refused = await runInProcess(['lab', 'up', precious.path, ...SMALL]);

    assert.equal(second.code, 4);
    assert.match(
      second.stderr,
      /^error: a lab runs in .* already \(process \d+ on .*\)\nInspect it with ichor lab status/,
    );
    assert.equal(refused.code, 6);
    assert.match(
      refused.stderr,
      /^error: .* holds secrets\.yaml of a cluster that is not a lab; expected a new or an empty directory\n/,
    );
    assert.deepEqual(readdirSync(precious.path), ['secrets.yaml']);
    rmSync(precious.path, { recursive: true });
  });

  it.each(['down', 'status', 'shell'])('refuses `ichor lab %s` if DIR differs from --dir', async (command) => {
    const two = await runInProcess(['lab', command, 'a', '--dir', 'b'], { directory: folder.path });
    const same = await runInProcess(['lab', command, 'a', '--dir', './a'], { directory: folder.path });

    assert.deepEqual(
      [two.code, two.stderr],
      [2, `error: two different labs were specified: ${folder.path}/a and --dir ${folder.path}/b\nSpecify only one.\n`],
    );
    assert.equal(same.code, 4, same.stderr);
  });

  it('reports the path of an age identity file that cannot be read', async () => {
    const run = await runInProcess(['lab', 'up', 'a', '--from', 'b', '--identity', 'none'], { directory: folder.path });

    assert.deepEqual(
      [run.code, run.stderr],
      [6, `error: the age identity ${folder.path}/none does not exist\nCheck --identity.\n`],
    );
  });

  it.each([
    [['--talos', '1.16'], '--talos: a lab supports Talos 1.9 to 1.15, not "1.16"'],
    [['--boot-seconds', 'soon'], '--boot-seconds: "soon" is not a number'],
    [['--control-planes', '0'], 'a lab has 1 to 9 control planes, not 0'],
    [['--replace-keys'], '--replace-keys needs --from: a new lab has new keys'],
    [['--no-replace-keys'], '--no-replace-keys needs --from: a new lab has new keys'],
    [['--identity', 'key.txt'], '--identity needs --from: the secrets of a new lab are not encrypted'],
  ])('refuses `ichor lab up` with the invalid options %j and leaves no files behind', async (options, message) => {
    const run = await runInProcess(['lab', 'up', directory, ...options]);

    assert.deepEqual([run.code, run.stderr.split('\n')[0]], [2, `error: ${message}`]);
    assert.equal(existsSync(directory), false);
  });
});
