import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { aCa, MADE_AT } from '../../../test/builders/certificates.ts';
import { aKubeconfig } from '../../../test/builders/kubeconfig.ts';
import { issuedAccess, updateKubeconfig } from './kubeconfig-text.ts';

const oldCa = await aCa('kubernetes');
const old = (await aKubeconfig(oldCa, MADE_AT)).expose();
const issued = await aKubeconfig(await aCa('kubernetes'), MADE_AT);
const fresh = issued.expose();

function updated(text: string | undefined): string {
  return updateKubeconfig({ text, path: 'config', knownCas: [oldCa.certificate.fingerprint] }, issuedAccess(issued))
    .text;
}

describe('updateKubeconfig, which writes new admin credentials into an existing kubeconfig', () => {
  it.each<[string, (text: string) => string]>([
    [
      'a server and a TLS name',
      (text) => text.replace('10.0.0.1:6443', 'lb.example\n      tls-server-name: kubernetes'),
    ],
    ['a proxy', (text) => text.replace(':6443', ':6443\n      proxy-url: socks5://localhost:1080')],
    ['a namespace and a comment', (text) => text.replace('namespace: default', 'namespace: shop   # mine')],
    ['renamed entries', (text) => text.replaceAll('home\n', 'production\n')],
    ['another current context', (text) => text.replace(/admin@home\n$/, 'work\npreferences: {colors: true}\n')],
    ['Windows line ends', (text) => `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['JSON', (text) => JSON.stringify(parse(text))],
  ])('changes only the credentials in a file with %s', (_name, customise) => {
    expect(updated(customise(old))).toBe(customise(fresh));
  });

  it('updates the CA but keeps an OIDC user, and adds the admin as a separate user and context', () => {
    const login = { name: 'admin@home', user: { exec: { command: 'kubelogin' } } };

    const result = JSON.parse(updated(JSON.stringify({ ...parse(old), users: [login] })));

    expect(result.clusters).toEqual(parse(fresh).clusters);
    expect(result.users).toEqual([login, { ...parse(fresh).users[0], name: 'admin@home-1' }]);
    expect(result.contexts[1].context).toMatchObject({ cluster: 'home', user: 'admin@home-1' });
    expect(result['current-context']).toBe('admin@home');
  });

  it('does not change a user entry that is shared with the context of a different cluster', () => {
    const shared = old.replace(
      'contexts:\n',
      'contexts:\n  - {name: work, context: {cluster: work, user: admin@home}}\n',
    );

    expect(parse(updated(shared)).users[0]).toEqual(parse(old).users[0]);
  });

  it.each([
    undefined,
    '',
    'apiVersion: v1\nkind: Config\nclusters: null\ncontexts: []\nusers: null\ncurrent-context: ""\n',
  ])('writes all the new entries into the empty kubeconfig %j', (empty) => {
    expect(parse(updated(empty))).toEqual(parse(fresh));
  });

  it('reports the file and line of invalid YAML without quoting the content', () => {
    expect(() => updated('users:\n  - client-key-data: "c2VjcmV0\n')).toThrow(
      /^config is not valid YAML \(missing char\) at line 3$/,
    );
  });
});
