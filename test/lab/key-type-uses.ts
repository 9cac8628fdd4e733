import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { runCli } from '../../internal/cli/run-cli.ts';
import { startController } from '../../internal/controller/controller.ts';
import { createConnections } from '../../internal/engine/index.ts';
import { createManagementApi } from '../../internal/lab/management/api.ts';
import { serveManagement } from '../../internal/lab/management/server.ts';
import { settingsOf } from '../../internal/operations/request.ts';
import { createSilentLogger } from '../../internal/telemetry/index.ts';
import { caOf, differingTargets, openBundle, type SecretsBundle } from '../../pkg/bundle/index.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { createKubeClient, fromKubeconfig, whoAmI } from '../../pkg/kube/index.ts';
import { KEY_TYPES, type KeyAlgorithm, keyLabel } from '../../pkg/pki/index.ts';
import * as privateKeys from '../../pkg/pki/private-key.ts';
import { createTalosMachine, proxyOfContext, readTalosconfigFile, selectContext } from '../../pkg/talos/index.ts';
import { aCliEnvironment } from '../builders/cli.ts';
import { aBundleOf, aLabOn } from '../builders/key-types.ts';
import { findKeyBytes } from '../e2e/key-scan.ts';
import { clientOf } from '../simulation/journeys/controller/access.ts';
import { folderOf } from '../support/folder.ts';

const warnings: string[] = [];
process.on('warning', ({ name, message }) => name === 'ExperimentalWarning' && warnings.push(message));
afterAll(() => expect(warnings).toEqual([]));

// All labs and commands share this process's one thread.
vi.setConfig({ maxConcurrency: 3 });

// An RSA row issues about a hundred leaves, and each key takes a second to generate. So the leaves share one key.
const { generatePrivateKey } = privateKeys;
const rsaLeafKey = await generatePrivateKey('rsa-4096');
vi.spyOn(privateKeys, 'generatePrivateKey').mockImplementation(async (algorithm) =>
  algorithm === 'rsa-4096' && new Error().stack.includes('issueLeaf') ? rsaLeafKey : generatePrivateKey(algorithm),
);

const ROTATE = `cluster rotate-ca --dir prod --ca ${CA_TARGETS.join()}`;
const clock = createSystemClock();

function keysOf(bundle: SecretsBundle): string[][] {
  return CA_TARGETS.map((target) => caOf(bundle, target)).map((ca) => [ca.certificate.algorithm, keyLabel(ca.key)]);
}

/** Runs commands in this process, in a home directory. */
function userIn(home: string) {
  const said: string[] = [];
  async function ichor(line: string): Promise<string> {
    const { environment, printed } = aCliEnvironment({ directory: home, home, connections: createConnections({}) });
    const code = await runCli(line.split(' '), { ...environment, clock });
    expect(code, `ichor ${line}\n${printed.stdout}${printed.stderr}`).toBe(0);
    said.push(printed.stdout, printed.stderr);
    return printed.stdout;
  }
  async function exported(cluster: string): Promise<SecretsBundle> {
    await ichor(`cluster bundle-export ${cluster} --format talosctl --to export.yaml --force`);
    return (await openBundle(await readFile(join(home, 'export.yaml')), { path: 'export.yaml' })).bundle;
  }
  return { ichor, exported, said };
}

/** Uses both files as talosctl and kubectl would, and returns the key type of the Talos client. */
async function tryCredentials(directory: string): Promise<string> {
  const context = selectContext(await readTalosconfigFile(join(directory, 'talosconfig')), directory);
  const talos = createTalosMachine({ ...context, address: context.endpoints[0], proxy: proxyOfContext(context) });
  const kube = createKubeClient(await fromKubeconfig(await readFile(join(directory, 'kubeconfig'), 'utf8')));
  expect((await talos.version().finally(() => talos.close())).tag).toBe('v1.15.0');
  expect((await whoAmI(kube).finally(() => kube.close())).groups).toContain('system:masters');
  return context.credentials.certificate.algorithm;
}

/** The real controller with an empty management API, whose kubeconfig is written to `path`. */
async function aController(path: string): Promise<AsyncDisposable> {
  const stack = new AsyncDisposableStack();
  const place = { context: 'management', namespace: 'ichor' };
  const api = createManagementApi(clock, place.namespace);
  await writeFile(path, stack.use(await serveManagement(api, place)).kubeconfig, { mode: 0o600 });
  const management = { ...place, client: clientOf(api), followRotation() {}, isOwnBundle: () => false };
  stack.use(
    startController({
      ...{ management, namespaces: [place.namespace], identity: 'controller', clock, log: createSilentLogger() },
      ...{ connections: createConnections({}), settings: settingsOf({ settleMs: 1_000 }) },
      ...{ resyncMs: 600_000, allowedHooks: [], env: {} },
    }),
  );
  return stack;
}

/** The rows that run on every change. The nightly tier runs the others. */
export const SAMPLED: readonly KeyAlgorithm[] = ['ml-dsa-44'];

export function testEveryUse(algorithms: readonly KeyAlgorithm[]): void {
  it.concurrent.each(algorithms)(
    'every use of a CA works with %s, and its successor is no weaker than Talos would make it',
    tryEveryUse,
  );
}

async function tryEveryUse(algorithm: KeyAlgorithm): Promise<void> {
  await using home = await folderOf({});
  const at = (name: string): string => join(home.path, name);
  const { ichor, exported, said } = userIn(home.path);
  const made = await aBundleOf(algorithm);
  // The lab runs Talos 1.15, which has retired two types.
  const nextOf = (old) => (old === 'ed25519' || old === 'ecdsa-p256' ? 'ecdsa-p384' : old);
  const keys = keysOf(made.bundle).map(([old]) => [nextOf(old), KEY_TYPES[nextOf(old)].pem.label]);
  await using _lab = await aLabOn(made, at('lab'));

  // Import, status, plan, backup and the lane.
  await ichor('cluster import --dir prod --talosconfig lab/talosconfig');
  const shown = algorithm.replace('ecdsa-', '');
  expect(await ichor('cluster status --dir prod')).toMatch(new RegExp(`^talos .* ${shown}$`, 'm'));
  expect(await ichor(`${ROTATE} --dry-run`)).toContain('Issuing');
  const backup = JSON.parse(await ichor('etcd backup now --dir prod -o json'));
  await ichor('cluster verify --dir prod --only before --yes');

  // Rotation, exports, credentials and signed reports.
  await ichor(`${ROTATE} --yes --follow --settle 1s`);
  const rotated = await exported('--dir prod');
  expect(differingTargets(rotated, made.bundle)).toEqual(CA_TARGETS);
  expect(keysOf(rotated)).toEqual(keys);
  for (const format of ['terraform', 'cluster-api']) {
    await ichor(`cluster bundle-export lab --dir prod --format ${format} --to ${format}.yaml`);
    await ichor(`cluster import --dir ${format} --secrets ${format}.yaml --talosconfig prod/talosconfig --offline`);
    expect(differingTargets(await exported(`--dir ${format}`), rotated)).toEqual([]);
  }
  await ichor(`etcd backup decrypt ${backup.name} --dir prod --to snapshot.db`);
  await ichor('cluster credentials --dir prod');
  expect(await tryCredentials(at('prod'))).toBe(KEY_TYPES[nextOf(algorithm)].leaf);
  for (const format of ['json', 'html']) {
    await writeFile(at('report'), await ichor(`operation report --dir prod --format ${format}`));
    await ichor('operation report --verify report --dir prod');
  }

  // The controller.
  await using _controller = await aController(at('management'));
  const managed = `prod --kubeconfig ${at('management')}`;
  await ichor(`cluster register ${managed} --dir prod --yes`);
  await ichor(`cluster rotate ${managed} --only talos --yes --follow --credentials-dir issued`);
  const last = await exported(managed);
  expect(differingTargets(last, rotated)).toEqual(['talos']);
  expect(keysOf(last)).toEqual(keys);
  await ichor(`cluster credentials ${managed} --credentials-dir issued`);
  expect(await tryCredentials(at('issued'))).toBe(KEY_TYPES[nextOf(algorithm)].leaf);

  const secrets = [made.bundle, rotated, last].flatMap((each) =>
    CA_TARGETS.map((target) => caOf(each, target).key.expose()),
  );
  expect(findKeyBytes({ output: said.join('\n') }, secrets)).toEqual([]);
}
