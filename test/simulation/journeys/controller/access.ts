import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { type KubeClient, KubeError, type KubeErrorKind } from '../../../../pkg/kube/index.ts';
import { createCa, issueLeaf } from '../../../../pkg/pki/index.ts';
import type { ManagementApi } from './api.ts';

const KINDS: Readonly<Record<string, KubeErrorKind>> = {
  NotFound: 'not-found',
  Conflict: 'conflict',
  AlreadyExists: 'already-exists',
};

/** The controller's client. It uses no socket, so that virtual time can tell when the controller is idle. */
export function clientOf(api: ManagementApi): KubeClient {
  const server = 'https://management.simulated';
  return {
    server,
    async request<T>(request) {
      const { status, body } = api.answer(request);
      if (status < 300) return body as T;
      const { reason, message: found } = body as { reason: string; message: string };
      const kind = KINDS[reason] ?? 'invalid';
      throw new KubeError({ kind, server, doing: request.doing, found, outcome: 'not-done', status, reason });
    },
    watch: ({ path, resourceVersion, signal }) => api.watch(path, resourceVersion, signal) as never,
    close() {},
  };
}

/** Serves the API on loopback for the CLI, which connects with a kubeconfig. */
export async function serve(api: () => ManagementApi, now: number): Promise<{ kubeconfig: string } & Disposable> {
  // The certificates must be valid in virtual and in real time.
  const [from, until] = [Math.min(now, Date.now()) - 60_000, Math.max(now, Date.now()) + 30 * 86_400_000];
  const ca = await createCa('kubernetes', { now: from });
  const profile = { subject: { cn: 'management' }, usages: ['server'] as const, ips: ['127.0.0.1'] };
  const leaf = await issueLeaf(ca, { ...profile, now: from, validityMs: until - from });
  const server = createServer({ cert: leaf.certificate.pem, key: leaf.key.expose() }, async (request, response) => {
    const { pathname: path, searchParams } = new URL(request.url ?? '', 'https://management');
    const sent = await text(request);
    const { status, body } = api().answer({
      method: request.method ?? 'GET',
      path,
      query: Object.fromEntries(searchParams),
      body: sent === '' ? undefined : JSON.parse(sent),
      contentType: request.headers['content-type'],
    });
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  });
  server.keepAliveTimeout = 0;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const cluster = {
    server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    'certificate-authority-data': Buffer.from(ca.certificate.pem).toString('base64'),
  };
  return {
    kubeconfig: JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'management',
      clusters: [{ name: 'management', cluster }],
      users: [{ name: 'admin', user: { token: 'admin' } }],
      contexts: [{ name: 'management', context: { cluster: 'management', user: 'admin' } }],
    }),
    [Symbol.dispose]() {
      server.close().closeAllConnections();
    },
  };
}
