import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { aClient, aTalosCa } from '../../test/builders/talos-server.ts';
import {
  parseTalosconfig,
  readTalosconfigFile,
  selectContext,
  type TalosContext,
  type Talosconfig,
  writeTalosconfig,
  writeTalosconfigFile,
} from './index.ts';

const folders: string[] = [];
afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true });
});

function aFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-talosconfig-'));
  folders.push(folder);
  return folder;
}

async function aContext(overrides: Partial<TalosContext> = {}): Promise<TalosContext> {
  const ca = await aTalosCa();
  return {
    endpoints: ['10.0.0.1'],
    nodes: [],
    trust: [ca.certificate],
    credentials: await aClient(ca),
    rest: {},
    ...overrides,
  };
}

describe('talosconfig', () => {
  it('round-trips with unknown fields, and writes the key with the PEM label that Talos uses', async () => {
    const [old, incoming] = [await aTalosCa(), await aTalosCa()];
    const config: Talosconfig = {
      context: 'prod',
      contexts: {
        prod: await aContext({
          nodes: ['10.0.0.2'],
          trust: [old.certificate, incoming.certificate],
          rest: { cluster: 'x' },
        }),
        sso: await aContext({ trust: [], credentials: undefined, rest: { auth: { siderov1: { identity: 'me@x' } } } }),
      },
    };

    const text = writeTalosconfig(config);

    expect(parseTalosconfig(text, 'a file')).toEqual(config);
    const key = Buffer.from(/key: (\S+)/.exec(text)?.[1] ?? '', 'base64').toString();
    expect(key).toMatch(/^-----BEGIN ED25519 PRIVATE KEY-----\n/);
  });

  it('is written with mode 0600 and replaced without leaving a temporary file', async () => {
    const folder = aFolder();
    const path = join(folder, 'talosconfig');
    const config = { context: 'prod', contexts: { prod: await aContext() } };

    await writeTalosconfigFile(path, { context: '', contexts: {} });
    await writeTalosconfigFile(path, config);

    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(await readdir(folder)).toEqual(['talosconfig']);
    expect(await readTalosconfigFile(path)).toEqual(config);
  });

  it('lists the available contexts if the requested one does not exist', async () => {
    const config = { context: 'prod', contexts: { prod: await aContext(), lab: await aContext() } };

    expect(() => selectContext(config, '~/.talos/config', 'stage')).toThrow(
      'talosconfig ~/.talos/config: has no context "stage"; it has prod, lab',
    );
  });

  it('reports a context that has no client certificate', async () => {
    const config = { context: 'sso', contexts: { sso: await aContext({ credentials: undefined }) } };

    expect(() => selectContext(config, 'file')).toThrow(
      'talosconfig file: context "sso" has no client certificate ("crt" and "key")',
    );
  });

  it.each([
    ['', 'talosconfig file: is empty; expected "context" and "contexts"'],
    ['hello', 'talosconfig file: is not a YAML mapping; expected "context" and "contexts"'],
    [
      btoa('context: a\ncontexts: {}\n').replace(/.{8}/g, '$&\n'),
      'talosconfig file: is base64. Decode it with base64 -d',
    ],
    ['contexts: {a: 1}', 'talosconfig file: context "a" is not a mapping'],
    ['a: [', 'talosconfig file: is not valid YAML (bad indent) at line 1'],
  ])('rejects empty or malformed content with a one-line error (%j)', (text, message) => {
    expect(() => parseTalosconfig(text, 'file')).toThrow(message);
  });

  it('never quotes the key in a parse error', async () => {
    const text = writeTalosconfig({ context: 'p', contexts: { p: await aContext() } });
    const key = /key: (\S+)/.exec(text)?.[1] ?? '';

    for (const broken of [text.replace('key: ', 'key: : '), text.replace(key, key.slice(0, 60))]) {
      const error = (() => {
        try {
          parseTalosconfig(broken, 'file');
          return undefined;
        } catch (reason) {
          return reason as Error;
        }
      })();
      expect(error).toBeDefined();
      expect(`${error?.stack}${String(error?.cause)}`).not.toContain(key.slice(0, 40));
    }
  });

  it('reports a missing file by its path', async () => {
    const path = join(aFolder(), 'none');

    await expect(readTalosconfigFile(path)).rejects.toThrow(`talosconfig ${path}: does not exist`);
  });
});

it.each([
  ['a kubeconfig', 'kind: Config\nclusters: []\ncontexts: []\n'],
  ['a secrets bundle', 'cluster: {}\ntrustdinfo: {}\n'],
  ['a machine config', 'version: v1alpha1\nmachine: {}\n'],
])('says so if the talosconfig is %s', (what, text) => {
  expect(() => parseTalosconfig(text, 'config')).toThrow(`is ${what}`);
});

it('reads and keeps a talosconfig in which another context is unreadable, as talosctl does', async () => {
  const good = writeTalosconfig({ context: 'prod', contexts: { prod: await aContext() } });

  const config = parseTalosconfig(`${good}    old: {endpoints: [], ca: AAAA, crt: AAAA, key: BBBB}\n`, 'file');

  expect(selectContext(config, 'file').name).toBe('prod');
  expect(() => selectContext(config, 'file', 'old')).toThrow('file context "old" ca');
  expect(writeTalosconfig(config)).toMatch(/ca: AAAA\s+crt: AAAA\s+key: BBBB/);
});
