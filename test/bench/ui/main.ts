import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import type { Page } from 'playwright-core';
import { openKubernetesStore } from '../../../internal/store/kubernetes/index.ts';
import { anOperation, wasTold } from '../../builders/rotation.ts';
import { startManagementCluster } from '../../real/controller/management.ts';
import { launchBrowser } from '../../real/ui/browser.ts';
import { createCluster, createMachine, createUser, serveObjects, VIEWER } from '../../real/ui/kubernetes.ts';
import { builtIchor } from '../../support/built-ichor.ts';

// docs/development/benchmarks.md describes the method.

async function measure(name: string, runs: number, run: (index: number) => Promise<number>): Promise<void> {
  const times: number[] = [];
  const before = process.cpuUsage();
  for (let index = 0; index < runs; index += 1) times.push(Math.round(await run(index)));
  const { user, system } = process.cpuUsage(before);
  times.sort((a, b) => a - b);
  const cpuMs = Math.round((user + system) / runs / 1_000);
  console.log(
    `${name}: median ${times[runs >> 1]} ms, slowest ${times.at(-1)} ms, CPU ${cpuMs} ms, load ${loadavg()[0]}`,
  );
}

async function timed(work: () => unknown): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

async function inBatches(names: readonly string[], create: (name: string) => Promise<void>): Promise<void> {
  for (let at = 0; at < names.length; at += 10) await Promise.all(names.slice(at, at + 10).map(create));
}

/** Waits until the browser has painted the text, which is one animation frame after the page first contains it. */
function painted(page: Page, text: string): Promise<unknown> {
  return page.evaluate(`new Promise(function check(done) {
    requestAnimationFrame(document.body.textContent.includes(${JSON.stringify(text)}) ? done : () => check(done));
  })`);
}

const program = await builtIchor({ withUi: true });
const bytes = globSync(join(program, '../ui/assets/*.js')).reduce(
  (sum, file) => sum + gzipSync(readFileSync(file)).length,
  0,
);
console.log(`${cpus().length} x ${cpus()[0]?.model}\ngzipped JavaScript: ${Math.round(bytes / 1_000)} KB`);
await measure('node -e 0', 21, () => timed(() => execFileSync(process.execPath, ['-e', '0'])));
await measure('ichor version', 21, () => timed(() => execFileSync(process.execPath, [program, 'version'])));

await using server = await startManagementCluster();
const { client } = server;
const namespace = await server.newNamespace();
const large = { namespace, name: 'cluster-0' };
const nodes = Array.from({ length: 500 }, (_, index) => `${index < 3 ? 'cp' : 'w'}${index}`);
await inBatches(
  Array.from({ length: 1_000 }, (_, index) => `cluster-${index}`),
  (name) => createCluster(client, { namespace, name }),
);
await inBatches(nodes, (node) => createMachine(client, large, node));
const store = openKubernetesStore({ client }, large);
const { spec, status } = anOperation({ status: { applied: nodes.map((node) => wasTold(node, 'Accepting')) } });
let operation = await store.updateOperation(await store.createOperation({ name: 'rotation', spec }), { status });
const token = await createUser(client, { namespace, name: 'viewer' }, VIEWER);
await using ui = await serveObjects(server, namespace);
await using browser = await launchBrowser();
const operationPath = `/clusters/${namespace}/${large.name}/operations/rotation#token=${token}`;

await using watching = await browser.newPage({ ignoreHTTPSErrors: true });
await watching.goto(ui.url + operationPath);
await painted(watching, 'of 500 nodes');
await measure('a change on screen, 500 nodes', 21, async (index) => {
  // Delay each status update differently, to spread the updates over the UI server's polling interval.
  await setTimeout(index * 10);
  const message = `change ${index}.`;
  return timed(async () => {
    operation = await store.updateOperation(operation, { status: { ...status, message } });
    await painted(watching, message);
  });
});
await watching.goto(`${ui.url}/#token=${token}`);
await painted(watching, 'View rotation');
await measure('a change on screen, 1,000 clusters', 21, async (index) => {
  await setTimeout(index * 25);
  const stage = index % 2 === 0 ? 'Issuing' : 'Dropping';
  return timed(async () => {
    operation = await store.updateOperation(operation, { status: { ...status, stage } });
    await painted(watching, stage);
  });
});
await watching.goto(`${ui.url}/clusters/${namespace}/${large.name}#token=${token}`);
await painted(watching, 'View rotation');
await measure("a change on screen, a cluster's page", 7, async (index) => {
  await setTimeout(index * 75);
  const name = `queued-${index}`;
  return timed(() => store.createOperation({ name, spec }).then(() => painted(watching, name)));
});
await watching.close();

for (const [name, path, text] of [
  ['the sign-in page', '/', 'Sign in'],
  ['1,000 clusters', `/#token=${token}`, 'of 1,000 clusters'],
  ['500 nodes', operationPath, 'of 500 nodes'],
] as const) {
  await measure(`first view of ${name}`, 7, async () => {
    await using page = await browser.newPage({ ignoreHTTPSErrors: true });
    return await timed(() => page.goto(ui.url + path).then(() => painted(page, text)));
  });
}
