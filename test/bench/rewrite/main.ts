// Usage: node test/bench/rewrite/main.ts [SECRETS] [METHOD...].
// Times one rewrite of that many Secrets of 1 KiB, beside a plain PUT of each, on a real API server without webhooks
// and etcd without fsync. It needs an idle host, because the API server's CPU is the limit.
import 'reflect-metadata';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { listAll } from '../../../pkg/kube/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { type ApiServer, kubeconfigOf, startControlPlane } from '../../integration/kube/control-plane.ts';
import { createSecrets, encryptionFlag, rulesWith } from '../../real/data/encrypted-plane.ts';
import { toolPath } from '../../tools/tools.ts';
import { usageOf } from '../process-usage.ts';

interface Measured {
  readonly result?: unknown;
  readonly seconds: number;
  readonly cpuSeconds?: number;
  readonly megabytes?: number;
}

const run = promisify(execFile);
const [size = '10000', ...chosen] = process.argv.slice(2);
const count = Number(size);
const methods = chosen.length > 0 ? chosen : ['ichor', 'put', 'migration', 'kubectl'];

await using plane = await startControlPlane({ controllerManager: true });
let server = plane.apiServers[0] as ApiServer;
const kubeconfig = join(plane.directory, 'kubeconfig');
await writeFile(kubeconfig, kubeconfigOf(server.url, plane.kubernetesCa, plane.admin));
const keys: ReturnType<typeof createEncryptionKey>[] = [];

/** Restarts the API server with a new write key, which makes every stored Secret stale. */
async function promoteNewKey(): Promise<void> {
  const key = createEncryptionKey('secretbox', `key${keys.length}`);
  keys.unshift(key);
  await writeFile(join(plane.directory, 'key'), key.secret.expose(), { mode: 0o600 });
  await server.process.stop('SIGKILL');
  server = await plane.addApiServer(
    [await encryptionFlag(plane.directory, rulesWith(keys))],
    Number(new URL(server.url).port),
  );
}

async function measure(method: string): Promise<Measured> {
  if (method !== 'kubectl') {
    const args = [join(import.meta.dirname, 'worker.ts'), method, plane.directory, plane.etcdUrl, keys[0]?.name ?? ''];
    return JSON.parse((await run(process.execPath, args)).stdout);
  }
  const start = performance.now();
  const script = '"$0" get secrets --all-namespaces -o json | "$0" replace -f - > /dev/null';
  await run('/bin/sh', ['-c', script, toolPath('kubectl')], { env: { KUBECONFIG: kubeconfig, HOME: plane.directory } });
  return { seconds: (performance.now() - start) / 1_000 };
}

function print(method: string, { seconds, cpuSeconds, megabytes }: Measured, serverCpu?: number): void {
  const cells = [seconds, count / seconds, cpuSeconds, megabytes, serverCpu, loadavg()[0]].map(
    (value) => value?.toFixed(1) ?? '',
  );
  process.stdout.write(`| ${[method, count, ...cells].join(' | ')} |\n`);
}

// Wait until kube-controller-manager has created the default ServiceAccount, because it exits if the API server
// restarts during its startup.
while (
  (await listAll(plane.client(), { path: '/api/v1/namespaces/default/serviceaccounts', doing: 'list' })).items
    .length === 0
)
  await sleep(500);
await promoteNewKey();
await createSecrets(plane.client(), 'secret', count);
process.stdout.write(
  '| method | Secrets | seconds | per second | client CPU s | client MB | API server CPU s | load |\n',
);
for (const method of methods) {
  await promoteNewKey();
  // Warm up first, so that the timing excludes kube-controller-manager's backoff after the API server restart.
  if (method === 'migration') await measure('warm-up');
  const before = usageOf(server.process).cpuSeconds;
  print(method, await measure(method), usageOf(server.process).cpuSeconds - before);
  const census = await measure('census');
  if (census.result !== count)
    throw new Error(`${method} left ${count - Number(census.result)} Secrets under an old key`);
  if (method === 'ichor') print('census of a snapshot', census);
}
