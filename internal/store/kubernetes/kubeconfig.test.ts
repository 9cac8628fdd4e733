import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { fromKubeconfig } from '../../../pkg/kube/index.ts';
import { aNewCa } from '../../../test/builders/bundle.ts';
import { loadKubeconfig } from './kubeconfig.ts';

const workingDirectory = mkdtempSync(join(tmpdir(), 'ichor-kubeconfig-'));
afterAll(() => rmSync(workingDirectory, { recursive: true }));
const write = (name: string, text: string): void => writeFileSync(join(workingDirectory, name), text);
const { certificate } = await aNewCa('kubernetes');
write('ca.crt', certificate.pem.repeat(2));
write('broken', 'users: [{token: hunter2');
for (const [name, cluster] of Object.entries({
  a: { server: 'https://127.0.0.1:1', 'certificate-authority': 'ca.crt' },
  b: { server: 'https://127.0.0.1:2/k8s/clusters/b' },
  insecure: { server: 'https://127.0.0.1:3', 'insecure-skip-tls-verify': true },
})) {
  const contexts = [{ name, context: { cluster: name, user: 'me', namespace: `ns-${name}` } }];
  write(
    name,
    JSON.stringify({
      'current-context': name,
      contexts,
      clusters: [{ name, cluster }],
      users: [{ name: 'me', user: { token: name } }],
    }),
  );
}
write('talos', 'context: a\ncontexts:\n  a: {endpoints: [192.0.2.1]}\n');
write('encoded', btoa('apiVersion: v1\nkind: Config\n'));
const source = { workingDirectory, env: { KUBECONFIG: 'missing:a:b' } };

it('merges the files listed in KUBECONFIG, and prefers the first file where they conflict', async () => {
  expect(await loadKubeconfig(source)).toMatchObject({
    context: 'a',
    namespace: 'ns-a',
    prefix: '',
    options: { trust: [{ fingerprint: certificate.fingerprint }] },
  });
});

it('loads a kubeconfig whose server URL has a path prefix, and trusts the public CAs if the kubeconfig names no CA', async () => {
  const { prefix, options } = await loadKubeconfig({ ...source, context: 'b' });
  expect(prefix).toBe('/k8s/clusters/b');
  expect(options.trust.length).toBeGreaterThan(50);
});

it('resolves tokenFile relative to the kubeconfig, and strips the trailing newline from the token', async () => {
  const text = readFileSync(join(workingDirectory, 'a'), 'utf8').replace(
    '"token":"a"',
    '"token":"a","tokenFile":"token"',
  );
  write('with-file', text);
  write('one.crt', certificate.pem);
  write('token', 'from-the-file\n');

  for (const { credentials } of [
    (await loadKubeconfig({ ...source, kubeconfig: 'with-file' })).options,
    await fromKubeconfig(text.replace('ca.crt', 'one.crt'), { directory: workingDirectory }),
  ]) {
    expect(credentials.kind === 'plugin' && (await credentials.resolve()).token?.expose()).toBe('from-the-file');
  }
});

const withUser = (user: string): string => `current-context: a
contexts: [{name: a, context: {cluster: a, user: me}}]
clusters: [{name: a, cluster: {server: 'https://127.0.0.1:1', certificate-authority: ca.crt}}]
users: [{name: me, user: ${user}}]
`;

it.each([
  ['an empty file before it', '', withUser('{token: mine}')],
  ['a file of comments before it', '# none yet\n', withUser('{token: mine}')],
  ['a trailing separator', '', `${withUser('{token: mine}')}---\n`],
  ['a second document', '', `---\n${withUser('{token: mine}')}---\n${withUser('{token: other}')}`],
  ['a merge key', '', `shared: &shared {token: mine}\n${withUser('{<<: *shared}')}`],
  ['UTF-16', '', Buffer.from(`\uFEFF${withUser('{token: mine}')}`, 'utf16le')],
])('reads a kubeconfig with %s, as kubectl does', async (_, first, second) => {
  write('first', first);
  writeFileSync(join(workingDirectory, 'second'), second);

  const { credentials } = (await loadKubeconfig({ workingDirectory, env: { KUBECONFIG: 'first:second' } })).options;

  expect(credentials.kind === 'token' && credentials.token.expose()).toBe('mine');
});

it('uses an OIDC token until it expires, and then says how to renew it', async () => {
  const tokenUntil = (exp: number) => `e30.${Buffer.from(JSON.stringify({ exp })).toString('base64url')}.c2ln`;
  async function resolved(token: string) {
    const config = `{id-token: ${token}, refresh-token: r, client-id: c, idp-issuer-url: 'https://127.0.0.1:1'}`;
    write('oidc', withUser(`{auth-provider: {name: oidc, config: ${config}}}`));
    const { credentials } = (await loadKubeconfig({ ...source, kubeconfig: 'oidc' })).options;
    return credentials.kind === 'plugin' && (await credentials.resolve()).token?.expose();
  }

  expect(await resolved(tokenUntil(2 ** 33))).toBe(tokenUntil(2 ** 33));
  await expect(resolved(tokenUntil(1))).rejects.toThrow(/has expired. To renew it, run kubectl/);
});

it.each([
  [{ context: 'c' }, /no context named "c"/],
  [{ kubeconfig: 'missing' }, /missing: does not exist$/],
  [{ kubeconfig: 'broken' }, /broken: (?!.*hunter2).*is not valid YAML/],
  [{ kubeconfig: 'talos' }, /talos: is a talosconfig/],
  [{ kubeconfig: 'encoded' }, /encoded: is base64/],
  [{ kubeconfig: 'insecure' }, /insecure-skip-tls-verify/],
  [{ env: { HOME: workingDirectory } }, /none found/],
])('rejects an unusable kubeconfig with an error that says why (case %#)', async (given, message) => {
  await expect(loadKubeconfig({ ...source, ...given })).rejects.toThrow(message);
});
