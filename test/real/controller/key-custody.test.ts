import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { BUNDLE_EXPORTED_ANNOTATION, TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { evidenceOf } from '../../../internal/engine/report/evidence.ts';
import { backUpRegistered } from '../../../internal/operations/export/registered.ts';
import { registerWithController, takeBundleSecret } from '../../../internal/operations/register.ts';
import { attach } from '../../../internal/store/attachments.ts';
import { retireBackupKey } from '../../../internal/store/backup-keys.ts';
import { readCompletion, readHistory } from '../../../internal/store/cluster-history.ts';
import { documentsIn } from '../../../internal/store/documents.ts';
import { writeEvidence } from '../../../internal/store/evidence.ts';
import { backupFingerprint } from '../../../internal/store/kubernetes/clusters.ts';
import {
  bundleDigest,
  mergeOldArchives,
  objectsOf,
  openKubernetesStore,
  pruneEvidence,
  registerCluster,
  SECRET,
  type SecretObject,
} from '../../../internal/store/kubernetes/index.ts';
import { readExport } from '../../../internal/store/read-export.ts';
import {
  backupKey,
  bundleFingerprint,
  createEnvelope,
  createRotationRecord,
  openBundle,
} from '../../../pkg/bundle/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { aBundleDocument, aNewCa, bundleFixture } from '../../builders/bundle.ts';
import { aCliEnvironment } from '../../builders/cli.ts';
import { anObservation } from '../../builders/rotation.ts';
import { describeReal } from '../../support/real.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from './management.ts';

let server: ManagementCluster;

async function aCluster() {
  const at = { namespace: await server.newNamespace(), name: 'prod', endpoints: ['127.0.0.1:1'] };
  const document = await aBundleDocument();
  await registerCluster(server.client, { ...at, bundle: await document.write() });
  const store = openKubernetesStore(server, { ...at, lock: { isHeld: () => true } });
  const secrets = objectsOf<SecretObject>(server.client, SECRET, at.namespace);
  const inGit = (await secrets.get('prod-bundle'))?.data;
  const names = async () => (await secrets.list()).map(({ metadata }) => metadata.name);

  /** Replaces the etcd CA as a rotation does, and calls `between` after each write. */
  async function rotate(between = async () => {}) {
    const { bundle } = await store.readState();
    const etcd = await aNewCa('etcd');
    await store.writeRecord(createRotationRecord(bundle, { etcd }));
    await between();
    await store.replaceBundle(bundleFingerprint(bundle), { etcd });
    await between();
    await store.removeRecord();
    await between();
    await store.settlePrevious('Archive');
    await between();
    return etcd.certificate.fingerprint;
  }

  async function exportWithCli(name = 'export') {
    const directory = server.plane.directory;
    const file = join(directory, `${at.namespace}-${name}.yaml`);
    const { environment, printed } = aCliEnvironment({ directory, env: { KUBECONFIG: server.kubeconfig } });
    const argv = ['cluster', 'bundle-export', 'prod', '-n', at.namespace, '--to', file, '--force'];
    expect(await runCli(argv, { ...environment, clock: createSystemClock() }), printed.stderr).toBe(0);
    const exported = await openBundle(await readFile(file), { path: file });
    const { documents, rotation } = await readExport(exported);
    const attachments = [...documents.keys(), ...rotation.keys()].filter((name) => name !== 'cluster-history.yaml');
    return { exported, attachments, text: printed.stdout };
  }

  return {
    ...{ at, document, store, secrets, inGit, names, rotate, exportWithCli },
    clusters: objectsOf(server.client, TALOS_CLUSTER, at.namespace),
    async deleteSecrets() {
      for (const name of await names()) await secrets.delete(name);
    },
  };
}

describeReal("a cluster's keys on a real API server", { tools: MANAGEMENT_TOOLS }, () => {
  beforeAll(async () => {
    server = await startManagementCluster();
  });
  afterAll(() => server?.[Symbol.asyncDispose]());

  it.each(['applies', 'replaces'])('survive a GitOps tool that %s the old bundle after each write', async (how) => {
    const { store, secrets, inGit, rotate, exportWithCli } = await aCluster();
    const revert = async () => {
      const added = how === 'replaces' ? Object.keys((await secrets.get('prod-bundle'))?.data ?? {}) : [];
      await secrets.patch('prod-bundle', {
        data: { ...Object.fromEntries(added.map((key) => [key, null])), ...inGit },
      });
    };
    await rotate(revert);
    const second = await rotate(revert);

    expect(await store.readState()).toMatchObject({ record: undefined });
    expect(await store.readArchive()).toHaveLength(2);
    const { exported, attachments, text } = await exportWithCli();
    expect([exported.bundle.etcd.certificate.fingerprint, attachments]).toEqual([second, []]);
    expect(text).toContain('prod.recovery');
    expect((await store.readBundle()).bundle.etcd.certificate.fingerprint).toBe(second);
  });

  it('can still be exported after a request to delete their Secrets and their TalosCluster', async () => {
    const { store, document, clusters, names, rotate, deleteSecrets, exportWithCli } = await aCluster();
    const etcd = await rotate();
    await retireBackupKey(store, document.bundle);
    await store.writeDocument('encryption-patch.yaml', 'a: 1\n');
    await store.removeDocument('encryption-patch.yaml');
    await clusters.delete('prod');
    await deleteSecrets();
    expect(await names()).toEqual(['prod-bundle', 'prod.document.retired-backup-keys-yaml', 'prod.recovery']);

    const { exported, attachments } = await exportWithCli();

    expect([exported.bundle.etcd.certificate.fingerprint, attachments]).toEqual([etcd, ['retired-backup-keys.yaml']]);
    expect(await names()).toEqual([]);
  });

  it('are exported in full after the TalosCluster is deleted, including the files that a previous export contained', async () => {
    const { store, document, clusters, names, rotate, deleteSecrets, exportWithCli } = await aCluster();
    await retireBackupKey(store, document.bundle);
    await store.writeDocument('encryption-patch.yaml', 'a: 1\n');
    const first = await exportWithCli();
    await rotate();
    await store.protectKeys(await store.readCluster());
    await clusters.delete('prod');
    await deleteSecrets();

    const last = await exportWithCli('last');

    expect(last.attachments.toSorted()).toEqual(['encryption-patch.yaml', 'retired-backup-keys.yaml']);
    expect(last.attachments.toSorted()).toEqual(first.attachments.toSorted());
    expect(last.text).toContain('the export has no retired keys.');
    expect(await names()).toEqual([]);
  });

  it('are protected from deletion once a rotation record exists, and no longer after an abort', async () => {
    const { store, document, names, deleteSecrets } = await aCluster();
    await store.writeRecord(createRotationRecord(document.bundle, { etcd: await aNewCa('etcd') }));
    await deleteSecrets();
    expect((await store.readState()).record).toBeDefined();
    await store.removeRecord();
    expect(await names()).toEqual([]);
  });

  it('still count as unexported if the only export was taken before they changed', async () => {
    const { store, rotate } = await aCluster();
    await rotate();
    const early = await backUpRegistered({ store }, { path: 'export' });
    await rotate();
    await early.recordSaved();
    expect((await store.protectKeys(await store.readCluster())).unexported).toEqual(['secrets.yaml']);
  });

  it('are not protected from deletion if the user supplied them', async () => {
    const from = await aCluster();
    await retireBackupKey(from.store, from.document.bundle);
    const { at, store, names, deleteSecrets } = await aCluster();
    await registerWithController(server.client, { ...at, document: (await from.exportWithCli()).exported });
    expect(Object.keys((await store.protectKeys(await store.readCluster())).files)).toHaveLength(2);
    await deleteSecrets();
    expect(await names()).toEqual([]);
  });

  it.each([false, true])(
    'include retired keys from an export put in the bundle Secret, even after an overwrite (rotated first: %s)',
    async (wasRotated) => {
      const { store, secrets, document, rotate, exportWithCli } = await aCluster();
      if (wasRotated) await rotate();
      const text = Buffer.from((await store.readBundle()).expose()).toString();
      const documents = new Map();
      await retireBackupKey(documentsIn(documents), document.bundle);
      const put = (content) => secrets.patch('prod-bundle', { data: { 'secrets.yaml': btoa(content) } });

      await put(attach(text, documents));
      if (!wasRotated) expect((await exportWithCli()).attachments).toEqual(['retired-backup-keys.yaml']);
      await takeBundleSecret(store, await store.readCluster(), await store.readKeys(), await readHistory(store));
      await put(text);

      expect((await exportWithCli()).attachments).toEqual(['retired-backup-keys.yaml']);
    },
  );

  it('are neither reused nor deleted when a different cluster is registered under the same name', async () => {
    const { at, store, secrets, clusters, document, exportWithCli } = await aCluster();
    const take = async () =>
      takeBundleSecret(store, await store.readCluster(), await store.readKeys(), await readHistory(store));
    await retireBackupKey(store, document.bundle);
    await take();
    const { exported } = await exportWithCli();
    await Promise.all([clusters.delete('prod'), secrets.delete('prod-bundle')]);
    const other = await openBundle(bundleFixture('secrets-v1.9.txt'), { path: 'other' });
    const refusal = 'belong to a cluster with other keys';

    await expect(registerWithController(server.client, { ...at, document: other })).rejects.toThrow(refusal);
    await registerCluster(server.client, { ...at, bundle: await other.write() });
    await expect(take()).rejects.toThrow(refusal);

    await secrets.delete('prod-bundle');
    await registerWithController(server.client, { ...at, document: exported });
    await take();
    expect((await exportWithCli()).attachments).toEqual(['retired-backup-keys.yaml']);
  });

  it.each([true, false])('are adopted from the Secrets of the previous release (exported: %s)', async (wasExported) => {
    const { document, store, secrets, clusters } = await aCluster();
    const rotated = document.replace({ etcd: await aNewCa('etcd') });
    const replaced = { 'ichor.maesh.dev/replaced-bundles': backupFingerprint(document.bundle).slice(0, 16) };
    const data = { 'secrets.yaml': Buffer.from(await rotated.write()).toString('base64') };
    await secrets.create('prod.recovery', { metadata: { annotations: replaced }, data });
    const fingerprint = backupFingerprint((wasExported ? rotated : document).bundle, [undefined, undefined]);
    await clusters.patch('prod', { metadata: { annotations: { [BUNDLE_EXPORTED_ANNOTATION]: fingerprint } } });

    const { unexported } = await store.protectKeys(await store.readCluster());

    expect(unexported).toEqual(wasExported ? [] : ['secrets.yaml']);
    expect(bundleDigest((await store.readBundle()).bundle)).toBe(bundleDigest(rotated.bundle));
  });

  it('are moved to a separate Secret if the nodes turn out to use the pre-rotation bundle from the bundle Secret', async () => {
    const { document, store, secrets, inGit, rotate } = await aCluster();
    await rotate();
    const newer = (await secrets.get('prod.recovery'))?.data;
    await secrets.patch('prod-bundle', { data: inGit });

    const movedTo = await store.preferCopy('secret', (await store.readKeys()).copies);

    expect((await secrets.get(`${movedTo}`))?.data).toEqual(newer);
    expect(bundleDigest((await store.readBundle()).bundle)).toBe(bundleDigest(document.bundle));
  });

  it('survive in one merged Secret when the Secrets of older archived bundles are removed', async () => {
    const { document, store, secrets, names, rotate } = await aCluster();
    const fingerprints = [document.bundle.etcd.certificate.fingerprint];
    for (let round = 0; round < 4; round += 1) {
      fingerprints.push(await rotate());
      await mergeOldArchives(server.client, store, 1);
    }

    expect((await names()).filter((name) => name.includes('.archive.'))).toHaveLength(2);
    const sealed = (await secrets.get('prod.archive.merged-1-json-gz-age'))?.data?.['merged-1.json.gz.age'] ?? '';
    const passphrase = Secret.of('passphrase', backupKey(document.bundle).expose());
    const packed = await createEnvelope({ passphrase }, { armored: true }).open(
      Buffer.from(sealed, 'base64'),
      'merged',
    );
    const texts: string[] = JSON.parse(gunzipSync(packed).toString());
    const merged = await Promise.all(texts.map((text) => openBundle(Buffer.from(text), { path: 'merged' })));
    const all = [...merged.map(({ bundle }) => bundle), ...(await store.readArchive())];
    expect(all.map(({ etcd }) => etcd.certificate.fingerprint).sort()).toEqual(fingerprints.slice(0, -1).sort());
  });

  it('come with a cluster history that still records an operation as completed after its evidence file is pruned', async () => {
    const { store } = await aCluster();
    for (const [day, operation] of ['exists', 'old', 'new'].entries()) {
      const completedAt = new Date(day * 86_400_000).toISOString();
      await writeEvidence(store, { ...evidenceOf(anObservation({ targets: ['etcd'] })), operation, completedAt });
    }
    const before = await readCompletion(store, 'old');

    await pruneEvidence(store, 1, ['exists']);

    expect(await store.listDocuments()).toEqual(['cluster-history.yaml', 'evidence-exists.yaml', 'evidence-new.yaml']);
    expect(await readCompletion(store, 'old')).toEqual({ ...before, operation: 'old' });
  });
});
