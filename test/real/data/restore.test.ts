import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { decryptBackup } from '../../../internal/operations/backup/decrypt.ts';
import { saveBackup } from '../../../internal/operations/backup/take.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { retireKeys } from '../../../internal/store/retired-keys.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { layoutValues, readLayout } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey, type EncryptionKey } from '../../../pkg/pki/index.ts';
import { aClusterFolder } from '../../builders/cli.ts';
import { startControlPlane } from '../../integration/kube/control-plane.ts';
import { describeReal } from '../../support/real.ts';
import { createSecrets, DATA_TOOLS, serverWith, snapshotOf, tool } from './encrypted-plane.ts';

describeReal('restoring a backup', { tools: [...DATA_TOOLS, 'etcdutl', 'talosctl'] }, () => {
  it('reads a Secret from a snapshot whose key was replaced ten rotations ago', async () => {
    using folder = aClusterFolder();
    const file = (name: string): string => join(folder.path, name);
    const store = await openEmbeddedStore({ directory: folder.path, clock: createSystemClock() });
    const generate = (...flags: string[]): Promise<string> =>
      tool(
        'talosctl',
        'gen',
        'config',
        'test',
        'https://127.0.0.1:6443',
        '--with-secrets',
        file('secrets.yaml'),
        '-t',
        'controlplane',
        '-o',
        '-',
        ...flags,
      );
    const layout = readLayout(await generate(), 'the generated config');
    let from: string;
    {
      await using plane = await startControlPlane({ apiServers: 0 });
      await createSecrets((await serverWith(plane, layoutValues(layout))).client, 'before', 3, 4);
      const source = { node: 'cp1', layout: async () => layout, snapshot: () => snapshotOf(plane) };
      const backup = await saveBackup(store, source, { directory: file('backups'), now: Date.now() });
      expect(backup.keys).toMatchObject([{ provider: 'secretbox', name: 'key2', objects: 3 }]);
      from = backup.path;
    }

    // Update the store as ten rotations of the encryption key would. Every key has the same name.
    let key = layout[0]?.ciphers[0] as EncryptionKey;
    for (let rotation = 1; rotation <= 10; rotation += 1) {
      await retireKeys(store, [key], { now: Date.now(), operation: `rotation-${rotation}` });
      const next = createEncryptionKey('secretbox', 'key2');
      const bundle = await readFile(file('secrets.yaml'), 'utf8');
      await writeFile(file('secrets.yaml'), bundle.replace(key.secret.expose(), next.secret.expose()));
      key = next;
    }
    expect(await generate()).toContain(key.secret.expose());

    const { snapshot, patch } = await decryptBackup(store, { from, to: file('restore.db') });
    await tool('etcdutl', 'snapshot', 'restore', snapshot, '--data-dir', file('etcd'));
    const documents = parseAllDocuments(await generate('--config-patch-control-plane', `@${patch}`));
    const { config } = documents.map((each) => each.toJS()).find(({ kind }) => kind === 'KubeEtcdEncryptionConfig');
    await using restored = await startControlPlane({ apiServers: 0, etcdFlags: [`--data-dir=${file('etcd')}`] });
    const { client } = await serverWith(restored, config.resources);

    const secret = await client.request({
      method: 'GET',
      path: '/api/v1/namespaces/default/secrets/before-2',
      doing: 'read',
    });
    expect(secret).toMatchObject({ data: { value: btoa('2xxx') } });
  });
});
