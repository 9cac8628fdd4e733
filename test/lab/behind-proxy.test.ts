import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { TARGETS } from '../../api/v1alpha1/index.ts';
import { runCli } from '../../internal/cli/run-cli.ts';
import { prepareProofs } from '../../internal/demo/proofs.ts';
import { createConnections } from '../../internal/engine/index.ts';
import { type OpenLab, openLab, startLab } from '../../internal/lab/index.ts';
import { untilListening } from '../../internal/lab/listening.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { createKubeClient, fromKubeconfig, whoAmI } from '../../pkg/kube/index.ts';
import { createTalosMachine, proxyOfContext, readTalosconfigFile, selectContext } from '../../pkg/talos/index.ts';
import { aCliEnvironment, aFolder, runInProcess } from '../builders/cli.ts';
import { bundleIn } from '../e2e/end-state.ts';
import { buildIchor } from '../e2e/ichor-process.ts';
import { describeReal } from '../support/real.ts';

const SHAPE = { controlPlanes: 1, workers: 1, talosVersion: '1.14.1', bootSeconds: 0.5 };
const folder = aFolder();
const path = (name: string): string => join(folder.path, name);
let open: OpenLab;

// Other programs have two of cp1's ports. A host on which they cannot listen makes the lab use its proxy too.
const reached: number[] = [];
const others = [6443, 10_250].map((port) =>
  createServer((socket) => {
    reached.push(port);
    socket.destroy();
  })
    .on('error', () => undefined)
    .listen(port, '127.76.1.11'),
);

beforeAll(async () => {
  const controller = { program: [process.execPath, await buildIchor()] };
  open = await openLab({ ...SHAPE, directory: path('lab'), network: '127.76', controller });
});
afterEach(() => expect(reached).toEqual([]));
afterAll(async () => {
  await open.close();
  for (const other of others) other.close();
  folder[Symbol.dispose]();
});

async function ichor(line: string): Promise<string> {
  const { environment, printed } = aCliEnvironment({
    directory: folder.path,
    home: folder.path,
    connections: createConnections({}),
  });
  const code = await runCli(line.split(' '), { ...environment, clock: createSystemClock() });
  expect(code, printed.stdout + printed.stderr).toBe(0);
  return printed.stdout + printed.stderr;
}

/** Uses both files of a directory as talosctl and kubectl would. cp1 forwards the Talos call to the worker. */
async function expectWorkingCredentials(directory: string): Promise<void> {
  const context = selectContext(await readTalosconfigFile(path(`${directory}/talosconfig`)), directory);
  const options = await fromKubeconfig(await readFile(path(`${directory}/kubeconfig`), 'utf8'));
  const proxy = proxyOfContext(context);
  expect(proxy).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/);
  expect(options.proxy).toBe(proxy);
  const talos = createTalosMachine({ ...context, address: context.endpoints[0], node: 'w1', proxy });
  const kube = createKubeClient(options);
  expect((await talos.version().finally(() => talos.close())).tag).toBe('v1.14.1');
  expect((await whoAmI(kube).finally(() => kube.close())).groups).toContain('system:masters');
}

it('a lab whose ports are taken writes its proxy into its credentials, and shows it', async () => {
  await expectWorkingCredentials('lab');
  expect(await ichor('lab status lab')).toContain(open.lab.status().proxyUrl);
});

it('an import with only a talosconfig reaches every port through its proxy', async () => {
  await ichor('cluster import --dir imported --talosconfig lab/talosconfig');

  expect(await ichor('cluster rotate --all --dry-run --dir imported')).not.toMatch(
    /No direct route|cannot reach|does not work/,
  );
  await ichor('cluster credentials --dir imported');
  await expectWorkingCredentials('imported');
});

it('a TalosCluster keeps its proxy when it is registered again, and passes it on to new credentials', async () => {
  const management = `--kubeconfig ${path('lab/management.kubeconfig')}`;

  expect(await ichor(`cluster register prod --talosconfig lab/talosconfig --yes -o json ${management}`)).toContain(
    open.lab.status().proxyUrl,
  );
  await ichor(`cluster credentials prod --credentials-dir issued ${management}`);
  await expectWorkingCredentials('issued');
});

it('the lane reads the cluster and tries every secret through the proxy', async () => {
  await ichor(`cluster verify prod --only before --yes --kubeconfig ${path('lab/management.kubeconfig')}`);
  const { machines, proxyUrl } = open.lab.status();
  const bundle = await bundleIn(path('lab'));
  const prove = await prepareProofs(machines, bundle, TARGETS, proxyUrl);

  const found = expect.stringMatching(/^the old one works at /);
  expect(await prove(bundle)).toEqual(TARGETS.map((target) => ({ target, holds: false, found })));
});

it("the talosconfig of the lab's shell follows a rotation by the controller", async () => {
  const management = `--kubeconfig ${path('lab/management.kubeconfig')}`;
  await ichor(`cluster rotate prod --only talos --yes --follow ${management}`);

  await writeFile(path('shell'), '#!/bin/sh\ncp "$TALOSCONFIG" ../issued/talosconfig\n', { mode: 0o700 });
  await runInProcess(['lab', 'shell', path('lab')], { env: { SHELL: path('shell'), PATH: process.env.PATH } });

  await expectWorkingCredentials('issued');
  expect(await ichor(`cluster status prod ${management}`)).toMatch(/controller last reported:\nCONDITION/);
});

it('a new node is served behind the proxy too', async () => {
  const { address } = await open.lab.changeNodes({ do: 'add', role: 'worker' });

  await expect(untilListening(address, 50_000, open.lab.status().proxyUrl)).resolves.toBeUndefined();
});

describeReal('a lab that has all its ports', { loopback: true }, () => {
  it('names no proxy', async () => {
    await using lab = await startLab({ ...SHAPE, directory: path('direct') });

    expect(lab.status()).not.toHaveProperty('proxyUrl');
    for (const name of ['talosconfig', 'kubeconfig'])
      expect(await readFile(path(`direct/${name}`), 'utf8')).not.toContain('proxy-url');
  });
});
