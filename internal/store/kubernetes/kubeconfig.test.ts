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

it.each([
  [{ context: 'c' }, /no context named "c"/],
  [{ kubeconfig: 'missing' }, /cannot be read \(ENOENT\)$/],
  [{ kubeconfig: 'broken' }, /broken: not a valid kubeconfig$/],
  [{ kubeconfig: 'talos' }, /talos: is a talosconfig/],
  [{ kubeconfig: 'encoded' }, /encoded: is base64/],
  [{ kubeconfig: 'insecure' }, /insecure-skip-tls-verify/],
  [{ env: { HOME: workingDirectory } }, /none found/],
])('rejects an unusable kubeconfig with an error that says why (case %#)', async (given, message) => {
  await expect(loadKubeconfig({ ...source, ...given })).rejects.toThrow(message);
});
