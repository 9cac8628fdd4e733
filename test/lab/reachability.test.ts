import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../internal/cli/run-cli.ts';
import { type Connections, createConnections } from '../../internal/engine/index.ts';
import { type Lab, startLab } from '../../internal/lab/index.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { createTalosMachine, readTalosconfigFile, selectContext } from '../../pkg/talos/index.ts';
import { aCliEnvironment, aFolder } from '../builders/cli.ts';
import { forwardProxy } from '../support/forward-proxy.ts';

const folder = aFolder();
let lab: Lab;
beforeAll(async () => {
  lab = await startLab({
    directory: folder.path,
    controlPlanes: 3,
    workers: 1,
    talosVersion: '1.14.1',
    bootSeconds: 0.5,
  });
}, 120_000);
afterAll(async () => {
  await lab.close();
  folder[Symbol.dispose]();
});

const addressOf = (name: string): string => lab.world.find(name)?.address ?? '';

/** Real connections, except that a direct one to a blocked address goes to a closed loopback port. */
function firewalled(blocked: RegExp): Connections {
  const real = createConnections({});
  const filter = <T extends { proxy?: string | undefined }>(options: T, target: string): T =>
    options.proxy === undefined && blocked.test(target) ? { ...options, proxy: 'http://127.0.0.1:1' } : options;
  return {
    talos: (options) => real.talos(filter(options, `${options.address}:`)),
    kube: (options) => real.kube(filter(options, options.server)),
    etcd: (options) => real.etcd(filter(options, `${options.host}:`)),
    probeTls: (options) => real.probeTls(filter(options, `${options.host}:`)),
    probeTrustd: (options) => real.probeTrustd(filter(options, `${options.host}:`)),
    probeHttps: (options) => real.probeHttps(filter(options, `${options.address}:`)),
  };
}

/** Runs `rotate-ca --ca talos`, which must succeed, and returns its output on one line. */
async function rotate(blocked: RegExp, ...flags: string[]): Promise<string> {
  const { environment, printed } = aCliEnvironment({ directory: folder.path, connections: firewalled(blocked) });
  const argv = ['cluster', 'rotate-ca', '--ca', 'talos', ...flags];
  const code = await runCli(argv, { ...environment, clock: createSystemClock() });
  const output = printed.stdout + printed.stderr;
  expect(code, output).toBe(0);
  return output.replace(/\s+/g, ' ');
}

/** Edits a file of the lab for one test. */
function edit(name: string, pattern: RegExp, replacement: string): void {
  const path = join(folder.path, name);
  const before = readFileSync(path, 'utf8');
  expect(before).toMatch(pattern);
  writeFileSync(path, before.replace(pattern, replacement));
  onTestFinished(() => writeFileSync(path, before));
}

async function forwardPort(host: string, port: number): Promise<string> {
  const server = createServer({ noDelay: true }, (client) => {
    pipeline(client, connect({ host, port, noDelay: true }), client, () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const EVERYTHING = /127\.77\./;
const WORKER = /\.31:/;
const CLUSTER_ENDPOINT = /\.10:/;

describe('a cluster behind a firewall', { timeout: 300_000 }, () => {
  it.each(['http://me:secret@', 'socks5://'])('is reached through the proxy-url %s', async (prefix) => {
    using proxy = await forwardProxy('me:secret');
    edit('talosconfig', /^( +)endpoints:/m, `$1proxy-url: ${prefix}${proxy.address}\n$&`);
    edit('kubeconfig', /^( +)server:/m, `$1proxy-url: ${prefix}${proxy.address}\n$&`);

    expect(await rotate(EVERYTHING, '--dry-run')).not.toMatch(/No direct route|cannot reach|does not work|me:secret/);
    expect(proxy.targets).toEqual(expect.arrayContaining([`${addressOf('w1')}:50000`, `${addressOf('cp3')}:6443`]));
  });

  it('uses an explicit node address', async () => {
    const address = await forwardPort(addressOf('w1'), 50_000);

    expect(await rotate(WORKER, '--dry-run', '--node-address', `w1=${address}`)).not.toMatch(
      /No direct route|cannot reach/,
    );
  });

  it('does not use an explicit address that leads to another node', async () => {
    const output = await rotate(WORKER, '--dry-run', '--node-address', `w1=${addressOf('cp2')},w9=127.0.0.1:1`);

    expect(output).toContain('The address set for w1 is unreachable or leads to another node');
    expect(output).toContain('An address is set for w9, but the cluster has no such node');
  });

  it('sends no change to a node that answers under another name', async () => {
    const { trust, credentials } = selectContext(await readTalosconfigFile(join(folder.path, 'talosconfig')), 'lab');
    const route = { address: addressOf('cp1'), node: addressOf('cp2'), verifyName: true };
    const client = createTalosMachine({ name: 'w1', ...route, trust, credentials });

    await expect(client.reboot('DEFAULT')).rejects.toMatchObject({
      outcome: 'not-done',
      message: expect.stringContaining('node "cp2" answered instead of w1'),
    });
    expect(lab.world.find('cp2')?.isRebooting).toBe(false);
  });

  it('warns in the plan about a Kubernetes endpoint without a route', async () => {
    expect(await rotate(CLUSTER_ENDPOINT, '--dry-run')).toContain(
      'The Kubernetes endpoint does not work from this host',
    );
  });

  it('is rotated through one forwarded Talos port and one forwarded Kubernetes port', async () => {
    const talos = await forwardPort(addressOf('cp1'), 50_000);
    const kubernetes = await forwardPort(addressOf('cp2'), 6443);
    edit('talosconfig', /endpoints:(\n +- .*)+/, `endpoints: ["${talos}"]`);
    // An API server that cannot be probed counts as ready only once it has run for a while.
    await expect
      .poll(() => rotate(EVERYTHING, '--dry-run', '--k8s-endpoint', kubernetes, '-o', 'json'), {
        timeout: 120_000,
        interval: 3_000,
      })
      .toContain('"blocked": null');

    const output = await rotate(EVERYTHING, '--yes', '--follow', '--k8s-endpoint', kubernetes);

    expect(output).toContain(`w1 (through ${talos})`);
    expect(output).toContain('No direct route to kube-apiserver on cp1, cp2, cp3');
    expect(output).toContain('verified indirectly, from what the nodes report: apid of cp1');
  });
});
