import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { issueLeaf, talosAdminProfile } from '../../../pkg/pki/index.ts';
import { parseTalosconfig, writeTalosconfig } from '../../../pkg/talos/index.ts';
import { aCa, MADE_AT } from '../../../test/builders/certificates.ts';
import { aFolder } from '../../../test/builders/cli.ts';
import { aKubeconfig } from '../../../test/builders/kubeconfig.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { mergeIntoHome } from './merge.ts';

const [oldTalos, talos] = [await aCa('talos'), await aCa('talos')];
const [old, current, other] = [await aCa('kubernetes'), await aCa('kubernetes'), await aCa('kubernetes')];
const known = [oldTalos, talos, old, current].map(({ certificate }) => certificate.fingerprint);
const kubeconfig = async (ca, options = {}) => (await aKubeconfig(ca, MADE_AT, options)).expose();

/** Merges new credentials into these files, and returns the outdated contexts of the talosconfig and the kubeconfig. */
async function outdatedIn(kube: object[], { talosconfig = '', alsoTrusted = [] } = {}) {
  using home = aFolder();
  const paths = kube.map((_, index) => join(home.path, `kube-${index}`));
  for (const [index, path] of paths.entries()) writeFileSync(path, stringify(kube[index]));
  writeFileSync(join(home.path, 'talos'), talosconfig);
  writeFileSync(join(home.path, 'ca.crt'), old.certificate.pem);
  const source = {
    talosconfig: await aTalosconfig(talos, MADE_AT),
    kubeconfig: await kubeconfig(current, { alsoTrusted }),
  };
  const env = { KUBECONFIG: paths.join(':'), TALOSCONFIG: join(home.path, 'talos') };
  return (await mergeIntoHome(home.path, source, known, env)).slice(0, 2).map(({ outdated }) => outdated);
}

const way = (name: string, cluster: object, user: string) => ({
  clusters: [{ name, cluster: { server: 'https://vpn:6443', ...cluster } }],
  contexts: [{ name, context: { cluster: name, user } }],
});

it.each([
  ['after the rotation', []],
  ['at the hand-off', [old]],
])("names every context of a shared user, but not another cluster's, %s", async (_, alsoTrusted) => {
  const usual = parse(await kubeconfig(old));
  const { clusters, contexts } = way('vpn', { 'insecure-skip-tls-verify': true }, 'admin@home');
  usual.clusters.push(...clusters);
  usual.contexts.push(...contexts);

  const [, outdated] = await outdatedIn([usual, parse(await kubeconfig(other, { name: 'other' }))], { alsoTrusted });

  expect(outdated).toEqual(['admin@home', 'vpn']);
});

it('names a context in another file whose CA is a file, and none that the merge has renewed', async () => {
  const usual = parse(await kubeconfig(old));

  expect(await outdatedIn([usual])).toEqual([undefined, undefined]);
  expect(await outdatedIn([usual, way('oidc', { 'certificate-authority': 'ca.crt' }, 'me')])).toEqual([
    undefined,
    ['oidc'],
  ]);
});

it('names a talosconfig context with a lesser role', async () => {
  const { context, contexts } = parseTalosconfig(await aTalosconfig(oldTalos, MADE_AT), 'talosconfig');
  const credentials = await issueLeaf(oldTalos, talosAdminProfile({ now: MADE_AT, roles: ['os:reader'] }));
  const talosconfig = writeTalosconfig({
    context,
    contexts: { ...contexts, reader: { ...contexts[context], credentials } },
  });

  expect(await outdatedIn([{}], { talosconfig })).toEqual([['reader'], undefined]);
});

it('names a dead context that the merged files have too', async () => {
  const admin = parseTalosconfig(await aTalosconfig(talos, MADE_AT), 'talosconfig');
  const credentials = await issueLeaf(oldTalos, talosAdminProfile({ now: MADE_AT, roles: ['os:reader'] }));
  const reader = { ...admin.contexts[admin.context], trust: [oldTalos.certificate], credentials };
  const kube = parse(await kubeconfig(current));
  const dead = parse(await kubeconfig(old, { name: 'dead' }));
  for (const list of ['clusters', 'users', 'contexts']) kube[list].push(...dead[list]);
  // A user that a context of another cluster shares is not renewed.
  kube.contexts.push({ name: 'elsewhere', context: { cluster: 'other', user: dead.users[0].name } });
  const talosconfig = writeTalosconfig({ ...admin, contexts: { ...admin.contexts, reader } });
  using home = aFolder();
  const env = { KUBECONFIG: join(home.path, 'kube'), TALOSCONFIG: join(home.path, 'talos') };
  writeFileSync(env.TALOSCONFIG, talosconfig);
  writeFileSync(env.KUBECONFIG, stringify(kube));

  const merged = await mergeIntoHome(home.path, { talosconfig, kubeconfig: stringify(kube) }, known, env);

  expect(merged.map(({ outdated }) => outdated)).toEqual([['reader'], expect.arrayContaining(['admin@dead'])]);
});
