import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { encodeText } from '../../../pkg/yaml/index.ts';
import { aBundleDocument, aNewCa, bundleFixture } from '../../../test/builders/bundle.ts';
import { MADE_AT } from '../../../test/builders/certificates.ts';
import { aClusterFolder, aFolder, runInProcess } from '../../../test/builders/cli.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { openEmbeddedStore } from '../../store/index.ts';

const IMPORT = ['cluster', 'import', '--offline', '--dir', 'new', '--secrets'];
const stdin = bundleFixture('secrets-v1.14.txt').toString();
const talosconfig = await aTalosconfig((await aBundleDocument()).bundle.talos, MADE_AT, { endpoints: ['cp.example'] });

describe('the talosconfig that TALOSCONFIG points to', () => {
  it.each<[string, string | Uint8Array, number, string]>([
    ['UTF-16 encoding', encodeText(talosconfig, 'utf-16le'), 0, 'Imported cluster home (cp.example)'],
    ['a name that looks like a number', talosconfig.replace(/\bhome\b/g, '1.10'), 0, 'Used context "1.10"'],
    ['the deprecated target field', talosconfig.replace(/endpoints:\s+-/, 'target:'), 0, '(cp.example)'],
    [
      'Omni authentication',
      'context: a\ncontexts:\n  a: {auth: {siderov1: {identity: me}}}',
      6,
      'Rotate its CAs in Omni',
    ],
    ['too many bytes', '#'.repeat(5_000_000), 6, 'exceeds the limit of 4 MiB'],
  ])(
    'is used by `ichor cluster import`, or refused with the cause (a file with %s)',
    async (_name, content, code, message) => {
      using folder = aFolder();
      writeFileSync(join(folder.path, 'mine'), content);

      const run = await runInProcess([...IMPORT, '-'], { directory: folder.path, stdin, env: { TALOSCONFIG: 'mine' } });

      expect([run.code, run.stdout + run.stderr]).toEqual([code, expect.stringContaining(message)]);
    },
  );

  it('supplies the endpoints for a cluster directory only if it trusts the Talos CA of that cluster', async () => {
    using folder = aClusterFolder();
    const defaultTalosconfig = join(folder.path, 'mine');
    const store = await openEmbeddedStore({ directory: folder.path, defaultTalosconfig });

    writeFileSync(defaultTalosconfig, talosconfig);
    expect(await store.endpoints()).toEqual(['cp.example']);
    writeFileSync(defaultTalosconfig, await aTalosconfig(await aNewCa('talos'), MADE_AT));
    await expect(store.endpoints()).rejects.toMatchObject({ kind: 'missing' });
  });
});

describe('ichor cluster bundle-export', () => {
  it('names exported Cluster API Secrets after the Cluster resource that the bundle was imported from', async () => {
    using folder = aFolder();
    const ichor = (line: string, input = '') => runInProcess(line.split(' '), { directory: folder.path, stdin: input });
    writeFileSync(join(folder.path, 'mine'), talosconfig);
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'no-talos' }, data: { bundle: btoa(stdin) } };
    await ichor(`${IMPORT.join(' ')} - --talosconfig mine`, JSON.stringify(secret));

    const run = await ichor('cluster bundle-export --dir new --format cluster-api --to out.yaml');

    expect(run.stdout, run.stderr).toContain('kubectl delete secret --ignore-not-found no-kubeconfig');
    const text = readFileSync(join(folder.path, 'out.yaml'), 'utf8');
    const [talos, ca] = parseAllDocuments(text, { version: '1.1' }).map((document) => document.toJS());
    expect(talos.metadata).toEqual({ name: 'no-talos', labels: { 'cluster.x-k8s.io/cluster-name': 'no' } });
    expect(parse(atob(talos.data.bundle))).toEqual(parse(stdin));
    const { crt, key } = parse(stdin).certs.k8s;
    expect(ca).toMatchObject({ metadata: { name: 'no-ca' }, data: { 'tls.crt': crt, 'tls.key': key } });
  });

  it('requires NAME for --format cluster-api if the name of the Cluster resource is unknown', async () => {
    using folder = aClusterFolder();

    const run = await runInProcess(['cluster', 'bundle-export', '--format', 'cluster-api', '--to', 'out.yaml'], {
      directory: folder.path,
    });

    expect([run.code, run.stderr]).toEqual([2, expect.stringContaining('Pass it as NAME')]);
  });

  it('refuses to print an export to a terminal', async () => {
    using folder = aClusterFolder();

    const run = await runInProcess(['cluster', 'bundle-export', '--format', 'talosctl', '--to', '-'], {
      directory: folder.path,
      isTerminal: true,
    });

    expect([run.code, run.stdout]).toEqual([2, '']);
  });
});
