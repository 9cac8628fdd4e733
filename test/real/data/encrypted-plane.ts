import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import type { KubeClient, RewriteProgress } from '../../../pkg/kube/index.ts';
import { type EncryptionKey, issueLeaf, toPkcs8 } from '../../../pkg/pki/index.ts';
import type { ApiServer, ControlPlane } from '../../integration/kube/control-plane.ts';
import type { ReadEtcdOptions } from '../../support/read-etcd.ts';
import { toolPath } from '../../tools/tools.ts';

export const DATA_TOOLS = ['etcd', 'etcdctl', 'kube-apiserver'] as const;

/** Runs one of the pinned programs and returns its output. */
export async function tool(name: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(toolPath(name), args, { maxBuffer: 2 ** 28 })).stdout;
}

/** Returns the rules of an EncryptionConfiguration whose write key is the first of `keys`. */
export function rulesWith(keys: readonly EncryptionKey[], resources: readonly string[] = ['secrets']): object[] {
  const providers = keys.map(({ provider, name, secret }) => ({
    [provider]: { keys: [{ name, secret: secret.expose() }] },
  }));
  return [{ resources, providers: [...providers, { identity: {} }] }];
}

/** Writes an EncryptionConfiguration, and returns kube-apiserver's flag for it. */
export async function encryptionFlag(directory: string, resources: unknown): Promise<string> {
  const file = join(directory, `encryption-${randomUUID()}.json`);
  await writeFile(
    file,
    JSON.stringify({ apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration', resources }),
  );
  return `--encryption-provider-config=${file}`;
}

/** Starts an API server with these rules, and stops it on disposal. */
export async function serverWith(
  plane: ControlPlane,
  rules: unknown,
): Promise<ApiServer & AsyncDisposable & { client: KubeClient }> {
  const server = await plane.addApiServer([await encryptionFlag(plane.directory, rules)]);
  return {
    ...server,
    client: plane.client({ server: server.url }),
    [Symbol.asyncDispose]: () => server.process.stop('SIGKILL'),
  };
}

export function post(client: KubeClient, path: string, body: object): Promise<unknown> {
  return client.request({ method: 'POST', path, body, contentType: 'application/json', doing: `create in ${path}` });
}

/** Runs `work` for the numbers below `count`, 16 at a time. */
export async function forEachIndex(count: number, work: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: 16 }, worker));
}

/** Creates Secrets of `bytes` each in the namespace default, named `<prefix>-0` and so on. */
export function createSecrets(client: KubeClient, prefix: string, count: number, bytes: number = 1_024): Promise<void> {
  return forEachIndex(count, (index) =>
    post(client, '/api/v1/namespaces/default/secrets', {
      metadata: { name: `${prefix}-${index}` },
      stringData: { value: String(index).padEnd(bytes, 'x') },
    }),
  );
}

/**
 * Calls `slice`, which rewrites a batch of encrypted objects, until all are done. Between calls, the progress passes
 * through JSON, as it does in an operation's status.
 */
export async function toTheEnd(
  slice: (progress: RewriteProgress | undefined) => Promise<RewriteProgress>,
): Promise<RewriteProgress> {
  let progress = await slice(undefined);
  while (!progress.done) progress = await slice(JSON.parse(JSON.stringify(progress)));
  return progress;
}

/** Streams an etcd snapshot, with the same bytes that Talos would stream. */
export async function* snapshotOf({
  directory,
  etcdUrl,
}: Pick<ControlPlane, 'directory' | 'etcdUrl'>): AsyncGenerator<Uint8Array> {
  const file = join(directory, `snapshot-${randomUUID()}.db`);
  await tool('etcdctl', '--endpoints', etcdUrl, 'snapshot', 'save', file);
  yield* createReadStream(file);
  await rm(file);
}

/** Starts a mutual TLS proxy in front of the test control plane's etcd, which itself listens without TLS. */
export async function etcdOverTls(plane: ControlPlane): Promise<ReadEtcdOptions & Disposable> {
  const host = '127.0.0.1';
  const { kubernetesCa: ca, admin: credentials } = plane;
  const leaf = await issueLeaf(ca, { subject: { cn: 'etcd' }, usages: ['server'], ips: [host], now: Date.now() });
  const identity = { cert: leaf.certificate.pem, key: toPkcs8(leaf.key).expose(), ca: ca.certificate.pem };
  const server = createServer({ ...identity, requestCert: true, ALPNProtocols: ['h2'], noDelay: true }, (socket) => {
    pipeline(socket, connect({ host, port: Number(new URL(plane.etcdUrl).port), noDelay: true }), socket, () =>
      socket.destroy(),
    );
  });
  await once(server.listen(0, host), 'listening');
  const { port } = server.address() as AddressInfo;
  return { host, port, trust: [ca.certificate], credentials, [Symbol.dispose]: () => server.close() };
}
