import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { MADE_AT } from '../../../test/builders/certificates.ts';
import { aClusterFolder } from '../../../test/builders/cli.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { createNodeFileSystem, openEmbeddedStore } from '../index.ts';
import { readProxiedAccess } from './access-files.ts';

const BASTION = 'socks5://bastion:1080';

async function aStore(proxy: string) {
  const folder = aClusterFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  const { bundle } = await aBundleDocument();
  const path = (name: string): string => join(folder.path, name);
  async function writeTalosconfig(name: string, endpoint: string): Promise<void> {
    writeFileSync(
      path(name),
      `${await aTalosconfig(bundle.talos, MADE_AT, { endpoints: [endpoint] })}        proxy-url: ${proxy}\n`,
    );
  }
  await writeTalosconfig('talosconfig', '192.0.2.11');
  const store = await openEmbeddedStore({ directory: folder.path, clock: createManualClock(MADE_AT) });
  return { store, bundle, path, writeTalosconfig };
}

it.each([
  [BASTION, BASTION],
  ['socks5h://bastion:1080', BASTION],
  ['bastion:3128', 'http://bastion:3128'],
  ['direct', undefined],
])('without a kubeconfig, the Talos proxy %s gives both APIs %s', async (url, kubernetesProxy) => {
  const { store } = await aStore(url);

  expect(await store.access()).toMatchObject({ talosProxy: kubernetesProxy ?? url, kubernetesProxy });
});

it('follows a kubeconfig that reaches the cluster without a proxy', async () => {
  const { store, bundle, path } = await aStore(BASTION);
  const cluster = { server: 'https://api', 'certificate-authority-data': btoa(bundle.kubernetes.certificate.pem) };
  writeFileSync(path('kubeconfig'), JSON.stringify({ clusters: [{ name: 'prod', cluster }] }));

  expect(await store.access()).toEqual({
    talosProxy: BASTION,
    talosProxySource: path('talosconfig'),
    kubeconfigServer: { server: 'https://api' },
  });
});

const OWN = expect.stringContaining('/own, which overrides any spec.proxyUrl');

it.each([
  ['192.0.2.11', { talosProxy: BASTION, kubernetesProxy: BASTION, talosProxySource: OWN, kubernetesProxySource: OWN }],
  ['192.0.2.99', {}],
])("takes a user's proxy only for the store's own endpoints: %s", async (endpoint, expected) => {
  const { store, path, writeTalosconfig } = await aStore(BASTION);
  await writeTalosconfig('own', endpoint);
  const paths = { talosconfigs: [path('missing'), path('own')], kubeconfigs: [] };

  expect(await readProxiedAccess(store, createNodeFileSystem(), paths)).toEqual(expected);
});
