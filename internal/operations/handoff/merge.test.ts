import assert from 'node:assert/strict';
import {
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { parse } from 'yaml';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { aCa, MADE_AT } from '../../../test/builders/certificates.ts';
import { aFolder } from '../../../test/builders/cli.ts';
import { aKubeconfig } from '../../../test/builders/kubeconfig.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { mergeIntoHome } from './merge.ts';

async function someCredentials() {
  const [talos, kubernetes] = [await aCa('talos'), await aCa('kubernetes')];
  const kubeconfig = (await aKubeconfig(kubernetes, MADE_AT)).expose();
  const [kube] = entriesOf(kubeconfig);
  assert.ok(kube !== undefined);
  return {
    talos,
    source: { talosconfig: await aTalosconfig(talos, MADE_AT), kubeconfig },
    /** The parsed kubeconfig. */
    kube,
    known: [talos, kubernetes].map(({ certificate }) => certificate.fingerprint),
  };
}

/** The clusters of a kubeconfig, each with the context and user at the same list position. */
function entriesOf(text: string) {
  const { clusters, contexts, users } = parse(text);
  return (clusters as Record<string, unknown>[]).map((cluster, index) => ({
    cluster,
    context: contexts[index] as Record<string, unknown>,
    user: users[index] as Record<string, unknown>,
  }));
}

function kubeIn(home: string) {
  return entriesOf(readFileSync(join(home, '.kube', 'config'), 'utf8'));
}

function contextsIn(home: string) {
  const path = join(home, '.talos', 'config');
  return parseTalosconfig(readFileSync(path, 'utf8'), path);
}

describe('mergeIntoHome, which merges a cluster’s credentials into the user’s default talosconfig and kubeconfig', () => {
  it('creates a missing talosconfig and kubeconfig, readable only by their owner', async () => {
    using home = aFolder();
    const { source, known } = await someCredentials();

    const written = await mergeIntoHome(home.path, source, known);

    assert.deepEqual(written, [
      { path: join(home.path, '.talos', 'config'), context: 'home', before: undefined },
      { path: join(home.path, '.kube', 'config'), context: 'admin@home', before: undefined },
    ]);
    for (const { path } of written) assert.equal(statSync(path).mode & 0o777, 0o600);
    assert.equal(contextsIn(home.path).context, 'home');
  });

  it('finds the cluster’s existing context by CA, and replaces that context', async () => {
    using home = aFolder();
    const old = await aCa('talos');
    mkdirSync(join(home.path, '.talos'));
    writeFileSync(join(home.path, '.talos', 'config'), await aTalosconfig(old, MADE_AT));
    const { source, talos, known } = await someCredentials();

    await mergeIntoHome(home.path, source, [old.certificate.fingerprint, ...known]);

    const { context, contexts } = contextsIn(home.path);
    assert.deepEqual([context, Object.keys(contexts)], ['home', ['home']]);
    assert.equal(contexts.home?.trust[0]?.fingerprint, talos.certificate.fingerprint);
  });

  it('keeps the context of another cluster with the same name', async () => {
    using home = aFolder();
    const other = await aCa('talos');
    mkdirSync(join(home.path, '.talos'));
    writeFileSync(join(home.path, '.talos', 'config'), await aTalosconfig(other, MADE_AT));
    const { source, known } = await someCredentials();

    await mergeIntoHome(home.path, source, known);

    const { context, contexts } = contextsIn(home.path);
    assert.deepEqual([context, Object.keys(contexts)], ['home-1', ['home', 'home-1']]);
    assert.equal(contexts.home?.trust[0]?.fingerprint, other.certificate.fingerprint);
  });

  it('adds the suffix -1 to a context name that a different cluster uses, and updates the suffixed context on the next merge', async () => {
    using home = aFolder();
    const other = await someCredentials();
    const first = await someCredentials();
    const second = await someCredentials();
    await mergeIntoHome(home.path, other.source, other.known);
    await mergeIntoHome(home.path, first.source, first.known);

    const merged = await mergeIntoHome(home.path, second.source, [...first.known, ...second.known]);

    assert.deepEqual(
      merged.map(({ context, before }) => [context, before]),
      [
        ['home-1', undefined],
        ['admin@home-1', undefined],
      ],
    );
    const { contexts } = contextsIn(home.path);
    assert.deepEqual(Object.keys(contexts), ['home', 'home-1']);
    assert.equal(contexts['home-1']?.trust[0]?.fingerprint, second.talos.certificate.fingerprint);
    const [theirs, ours] = kubeIn(home.path);
    assert.deepEqual(theirs, other.kube);
    assert.deepEqual(ours, {
      cluster: { ...second.kube.cluster, name: 'home-1' },
      context: {
        name: 'admin@home-1',
        context: { cluster: 'home-1', namespace: 'default', user: 'admin@home-1' },
      },
      user: { ...second.kube.user, name: 'admin@home-1' },
    });
  });

  it.each([
    [
      'a user of another context',
      'users: [{name: admin@home, user: {token: t}}]\ncontexts: [{name: x, context: {cluster: y, user: admin@home}}]',
    ],
    ['a user without a context', 'users: [{name: admin@home, user: {token: t}}]'],
    ['a context of another cluster', 'contexts: [{name: admin@home, context: {cluster: y, user: z}}]'],
    ['a cluster without a CA of its own', 'clusters: [{name: home, cluster: {server: "https://10.0.0.1:6443"}}]'],
    [
      'a cluster with a CA that cannot be read',
      'clusters: [{name: home, cluster: {certificate-authority-data: bm9uZQ==}}]',
    ],
  ])('does not overwrite an unrelated kubeconfig entry that has the name of a new entry: %s', async (_, entries) => {
    using home = aFolder();
    mkdirSync(join(home.path, '.kube'));
    const path = join(home.path, '.kube', 'config');
    const before = `kind: Config\ncurrent-context: prod\n${entries}\n`;
    writeFileSync(path, before);
    const { source, known } = await someCredentials();

    const [, kube] = await mergeIntoHome(home.path, source, known);

    assert.deepEqual([kube?.context, kube?.before], ['admin@home-1', 'prod']);
    const [held, after] = [parse(before), parse(readFileSync(path, 'utf8'))];
    for (const part of ['clusters', 'contexts', 'users']) {
      assert.deepEqual(after[part].slice(0, held[part]?.length ?? 0), held[part] ?? [], part);
    }
  });

  it('updates the files that TALOSCONFIG and KUBECONFIG name, and preserves their custom settings and file modes', async () => {
    using home = aFolder();
    const [other, old, fresh] = [await someCredentials(), await someCredentials(), await someCredentials()];
    const at = (name: string): string => join(home.path, name);
    const mine = (text: string): string => text.replaceAll('home\n', 'prod\n').replace('10.0.0.1', 'lb.example');
    writeFileSync(at('first'), other.source.kubeconfig);
    writeFileSync(at('second'), mine(old.source.kubeconfig), { mode: 0o640 });
    writeFileSync(at('talos'), old.source.talosconfig.replace('10.0.0.1', 'lb.example'));
    const env = { TALOSCONFIG: at('talos'), KUBECONFIG: ['none', 'first', 'second'].map(at).join(':') };

    await mergeIntoHome(home.path, fresh.source, [...old.known, ...fresh.known], env);

    assert.equal(readFileSync(at('talos'), 'utf8'), fresh.source.talosconfig.replace('10.0.0.1', 'lb.example'));
    assert.equal(readFileSync(at('second'), 'utf8'), mine(fresh.source.kubeconfig));
    assert.equal(readFileSync(at('first'), 'utf8'), other.source.kubeconfig.replace(/home\n$/, 'prod\n'));
    assert.equal(statSync(at('second')).mode & 0o777, 0o640);
    const backup = readdirSync(home.path).find((name) => name.startsWith('second.backup-')) ?? '';
    assert.equal(readFileSync(at(backup), 'utf8'), mine(old.source.kubeconfig));
    assert.equal(readdirSync(home.path).length, 6);
  });

  it('updates every file in KUBECONFIG that lists the cluster, and adds no duplicate admin user', async () => {
    using home = aFolder();
    const [old, fresh] = [await someCredentials(), await someCredentials()];
    const at = (name: string): string => join(home.path, name);
    const filesOf = ({ source: { kubeconfig } }: typeof old): Record<string, string> => ({
      oidc: kubeconfig
        .replaceAll('home\n', 'oidc\n')
        .replace(/client-certificate-data: .*\n.*/, 'token: mine')
        .replace(/current-context: .*\n/, ''),
      admin: kubeconfig,
      tunnel: kubeconfig.replaceAll('home\n', 'tunnel\n').replace('10.0.0.1', '127.0.0.1'),
    });
    for (const [name, text] of Object.entries(filesOf(old))) writeFileSync(at(name), text);
    const env = { KUBECONFIG: Object.keys(filesOf(old)).map(at).join(':') };

    await mergeIntoHome(home.path, fresh.source, [...old.known, ...fresh.known], env);

    for (const [name, text] of Object.entries(filesOf(fresh))) assert.equal(readFileSync(at(name), 'utf8'), text, name);
  });

  it('refuses to replace a real cluster’s credentials with the credentials of a lab copy of that cluster', async () => {
    using home = aFolder();
    const { source, known } = await someCredentials();
    await mergeIntoHome(home.path, source, known);
    const lab = { ...source, talosconfig: source.talosconfig.replace('10.0.0.1', '127.77.1.11') };

    await assert.rejects(mergeIntoHome(home.path, lab, known), { exit: 'refused' });
  });

  it('writes through a symlink and keeps the link', async () => {
    using home = aFolder();
    const { source, known } = await someCredentials();
    mkdirSync(join(home.path, '.kube'));
    writeFileSync(join(home.path, 'dotfiles'), 'kind: Config\n', { mode: 0o600 });
    symlinkSync(join(home.path, 'dotfiles'), join(home.path, '.kube', 'config'));

    const [, kube] = await mergeIntoHome(home.path, source, known);

    assert.equal(kube?.path, join(realpathSync(home.path), 'dotfiles'));
    assert.equal(lstatSync(join(home.path, '.kube', 'config')).isSymbolicLink(), true);
    assert.match(readFileSync(join(home.path, 'dotfiles'), 'utf8'), /admin@home/);
  });

  it('writes neither the talosconfig nor the kubeconfig if either file cannot be parsed', async () => {
    using home = aFolder();
    const { source, known } = await someCredentials();
    mkdirSync(join(home.path, '.kube'));
    writeFileSync(join(home.path, '.kube', 'config'), '{{ bad');

    await assert.rejects(mergeIntoHome(home.path, source, known), { exit: 'directory' });

    assert.deepEqual(readdirSync(home.path), ['.kube']);
  });

  it('fails if the home directory is unknown', async () => {
    const { source, known } = await someCredentials();

    await assert.rejects(mergeIntoHome('', source, known), {
      exit: 'directory',
      message: 'the home directory is not known; nothing was merged',
    });
  });
});
