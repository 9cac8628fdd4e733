import { expect, it } from 'vitest';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { aCa } from '../../../test/builders/certificates.ts';
import { type KubeServer, startKubeServer } from '../../../test/builders/kube-server.ts';
import { aKubeconfig } from '../../../test/builders/kubeconfig.ts';
import { selfHostedAccess, withHandoffFallback } from './self-hosted.ts';

const now = Date.now();
const [oldCa, newCa] = [await aCa('talos', { now }), await aCa('kubernetes', { now })];
const answer = () => ({ json: { ok: true } });

/** Calls the server with a client that trusts only the old CA, and falls back to a kubeconfig issued by `ca`. */
async function call(server: KubeServer, ca: typeof newCa | undefined) {
  const kubeconfig = ca && (await aKubeconfig(ca, now, { server: 'https://127.0.0.1:1' })).expose();
  const files = { read: async () => ({ kubeconfig, talosconfig: undefined }), path: String };
  const client = withHandoffFallback(
    server.client({ trust: [oldCa.certificate] }),
    { server: server.url },
    () => files,
  );
  return client.request({ method: 'GET', path: '/version', doing: 'read the version' }).finally(() => client.close());
}

it('the controller retries a request with the kubeconfig from the hand-off once its own API server has dropped the old CA', async () => {
  await using server = await startKubeServer({ answer, ca: newCa, onlyClientsOf: newCa });

  expect(await call(server, newCa)).toEqual({ ok: true });
});

it.each([
  ['there was no hand-off', undefined],
  ['the server belongs to another cluster', oldCa],
])('sends no request to an API server with an untrusted CA if %s', async (_name, ca) => {
  await using server = await startKubeServer({ answer, ca: newCa });

  await expect(call(server, ca)).rejects.toMatchObject({ kind: 'untrusted-server' });
  expect(server.seen).toEqual([]);
});

it('the controller reuses the server and proxy of its own kubeconfig only for the cluster that it runs in', async () => {
  const { bundle } = await aBundleDocument();
  const state = { bundle, previous: undefined, record: undefined };
  const route = { server: 'https://127.0.0.1:16443', serverName: 'api', proxy: 'http://127.0.0.1:3128' };

  expect(selfHostedAccess({ ...route, trust: [bundle.kubernetes.certificate] }, state)).toEqual({
    kubeconfigServer: { server: 'https://127.0.0.1:16443', serverName: 'api' },
    kubernetesProxy: 'http://127.0.0.1:3128',
  });
  expect(selfHostedAccess({ ...route, trust: [oldCa.certificate] }, state)).toBeUndefined();
});
