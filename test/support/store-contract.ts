import { beforeEach, expect, it } from 'vitest';
import { HANDOFF_ANNOTATION, pendingStatus, ROTATION_FINALIZER } from '../../api/v1alpha1/index.ts';
import { addBackups, readBackups } from '../../internal/store/backup-catalog.ts';
import {
  clusterIdDigest,
  readBackupKeys,
  readClusterIdDigests,
  retireBackupKey,
} from '../../internal/store/backup-keys.ts';
import { type ClusterStore, StaleOperationError } from '../../internal/store/index.ts';
import { readRetiredKeys, retireKeys } from '../../internal/store/retired-keys.ts';
import {
  type BundleReplacements,
  backupKey,
  bundleFingerprint,
  createRotationRecord,
  joinSecretsOf,
  type RotationRecord,
  type SecretsBundle,
  secretsFingerprint,
  writeRotationRecord,
} from '../../pkg/bundle/index.ts';
import { clusterIdentity, createEncryptionKey, createServiceAccountKey, newJoinSecrets } from '../../pkg/pki/index.ts';
import { aNewCa, bundleFixture } from '../builders/bundle.ts';

/** Two stores of the same new cluster. Only `holder` has the lock. */
export interface StorePair {
  readonly holder: ClusterStore;
  readonly other: ClusterStore;
  loseLock(): Promise<void>;
}

const BUNDLE = bundleFixture('secrets-v1.14.txt');
const spec = { type: 'CARotation', paused: false, restartWorkloads: 'Never', previousBundle: 'Archive' } as const;
const entry = {
  time: 't',
  operation: 'a',
  stage: 'Accepting',
  effect: 'reboot',
  phase: 'before',
  message: 'm',
} as const;

/** Defines the tests that every ClusterStore implementation must pass. */
export function storeContract(open: (bundle: Uint8Array) => Promise<StorePair>): void {
  let holder: ClusterStore;
  let other: ClusterStore;
  let loseLock: () => Promise<void>;
  beforeEach(async () => {
    ({ holder, other, loseLock } = await open(BUNDLE));
  });
  const newRecord = async (): Promise<RotationRecord> =>
    createRotationRecord((await other.readState()).bundle, { talos: await aNewCa('talos') });

  it('returns the stored secrets bundle byte for byte', async () => {
    expect(Buffer.from(await (await other.readBundle()).write())).toEqual(BUNDLE);
  });

  it('keeps the first rotation record and refuses a second one with other keys', async () => {
    const first = await newRecord();
    await holder.writeRecord(first);
    await holder.writeRecord(first);
    await expect(holder.writeRecord(await newRecord())).rejects.toMatchObject({ kind: 'exists' });
    const { record } = await other.readState();
    expect(record && writeRotationRecord(record)).toBe(writeRotationRecord(first));
  });

  it('refuses to write keys without the lock, and refuses writes after the lock is lost', async () => {
    const record = await newRecord();
    await expect(other.writeRecord(record)).rejects.toMatchObject({ kind: 'not-locked' });
    await holder.checkLock();
    await loseLock();
    await expect(holder.checkLock()).rejects.toMatchObject({ kind: 'lock-lost' });
    await expect(holder.writeRecord(record)).rejects.toMatchObject({ kind: 'lock-lost' });
    await expect(holder.appendAudit(entry)).rejects.toMatchObject({ kind: 'lock-lost' });
    expect((await other.readState()).record).toBeUndefined();
  });

  it.each(['Archive', 'Remove'] as const)('keeps the replaced bundle until cleanup (%s)', async (choice) => {
    const record = await newRecord();
    const expected = bundleFingerprint((await other.readState()).bundle);
    await holder.writeRecord(record);
    await expect(holder.replaceBundle('other', record.targets)).rejects.toMatchObject({ kind: 'conflict' });
    await holder.replaceBundle(expected, record.targets);
    await holder.replaceBundle(expected, record.targets);
    const { bundle, previous } = await other.readState();
    expect(bundle.talos.certificate.fingerprint).toBe(record.targets.talos?.certificate.fingerprint);
    expect(previous && bundleFingerprint(previous)).toBe(expected);
    await holder.settlePrevious(choice);
    expect((await other.readArchive?.())?.map(bundleFingerprint)).toEqual(choice === 'Archive' ? [expected] : []);
    expect((await other.readState()).previous).toBeUndefined();
    await holder.removeRecord();
    await holder.removeRecord();
    expect((await other.readState()).record).toBeUndefined();
  });

  async function rotate(replacements: BundleReplacements, choice: 'Archive' | 'Remove'): Promise<SecretsBundle> {
    const { bundle } = await other.readState();
    if (replacements.join) await retireBackupKey(holder, bundle);
    await holder.replaceBundle(bundleFingerprint(bundle), replacements);
    await holder.settlePrevious(choice);
    return bundle;
  }
  const newIdentity = (): BundleReplacements => ({ join: newJoinSecrets(['cluster-identity']) });

  it('replaces join secrets and the encryption key in one write, and changes nothing if that write is repeated', async () => {
    const join = newJoinSecrets(['talos-token', 'bootstrap-token']);
    const replacements = { join, 'etcd-encryption': createEncryptionKey('secretbox', 'key2') };
    const before = joinSecretsOf(await rotate(replacements, 'Archive'));
    await rotate(replacements, 'Archive');

    expect(joinSecretsOf((await other.readState()).bundle)).toEqual({ ...before, ...join });
    expect((await other.readArchive()).map(joinSecretsOf)).toEqual([before]);
  });

  it('can read every archived bundle after the cluster identity has changed twice', async () => {
    await rotate({ talos: await aNewCa('talos') }, 'Archive');
    const first = await rotate(newIdentity(), 'Archive');
    const second = await rotate(newIdentity(), 'Archive');

    const ids = (await other.readArchive()).map(({ clusterId }) => clusterId);
    expect(ids.sort()).toEqual([first.clusterId, first.clusterId, second.clusterId].sort());
    const { bundle } = await other.readState();
    expect((await readClusterIdDigests(other, bundle))[0]).toBe(clusterIdDigest(first));
  });

  it('keeps every replaced bundle while the cluster identity could be guessed, and archives them afterwards', async () => {
    const archived = async () => (await other.readArchive()).map(secretsFingerprint).sort();
    const newToken = (): BundleReplacements => ({ join: newJoinSecrets(['talos-token']) });
    const replaced = [await rotate({ join: { clusterIdentity: clusterIdentity('homelab', 'changeme') } }, 'Archive')];
    replaced.push(await rotate(newToken(), 'Archive'), await rotate(newToken(), 'Archive'));
    await holder.settlePrevious('Archive');
    expect(await archived()).toEqual(replaced.map(secretsFingerprint).sort());

    const record = await newRecord();
    await holder.writeRecord(record);
    const { bundle, previous } = await other.readState();
    expect(previous).toBeUndefined();
    await holder.replaceBundle(bundleFingerprint(bundle), record.targets);
    expect((await other.readState()).previous).toEqual(bundle);
    await holder.removeRecord();
    await holder.settlePrevious('Archive');

    replaced.push(bundle, await rotate(newIdentity(), 'Archive'));
    expect(await archived()).toEqual(replaced.map(secretsFingerprint).sort());
  });

  it('keeps only the etcd backup key of a leaked bundle that a rotation removes, and returns no archived bundle', async () => {
    await rotate({ 'etcd-encryption': createEncryptionKey('secretbox', 'key2') }, 'Archive');
    const leaked = await rotate({ ...newIdentity(), talos: await aNewCa('talos') }, 'Remove');
    await retireBackupKey(holder, leaked);

    expect(await other.readArchive()).toEqual([]);
    const { bundle } = await other.readState();
    const keys = (await readBackupKeys(other, bundle)).map((key) => key.expose());
    expect(keys).toEqual([backupKey(bundle).expose(), backupKey(leaked).expose()]);
    const stored = await other.readDocument('retired-backup-keys.yaml');
    expect(stored?.split(backupKey(leaked).expose())).toHaveLength(2);
    for (const value of [leaked.clusterId, leaked.clusterSecret.expose()]) expect(stored).not.toContain(value);
  });

  it('replaces the service-account key in the stored bundle', async () => {
    const key = await createServiceAccountKey();
    await holder.replaceBundle(bundleFingerprint((await other.readState()).bundle), { 'service-account': key });
    expect((await other.readState()).bundle.serviceAccount.fingerprint).toBe(key.fingerprint);
  });

  it.each(['keyrotation.yaml', 'joinrotation.yaml', 'retired-keys.yaml'])('stores the document %s', async (name) => {
    await holder.writeDocument(name, 'a: 1\n', { create: true });
    await expect(holder.writeDocument(name, 'a: 2\n', { create: true })).rejects.toMatchObject({ kind: 'exists' });
    await expect(holder.writeDocument(name, 'a: 2\n', { replaces: 'a: 0\n' })).rejects.toMatchObject({
      kind: 'conflict',
    });
    await holder.writeDocument(name, 'a: 2\n', { replaces: 'a: 1\n' });
    await holder.writeDocument(name, 'a: 3\n');
    expect([await other.listDocuments(), await other.readDocument(name)]).toEqual([[name], 'a: 3\n']);
    await holder.removeDocument(name);
    await holder.removeDocument(name);
    expect([await other.listDocuments(), await other.readDocument(name)]).toEqual([[], undefined]);
    await expect(holder.writeDocument('secrets.yaml', '')).rejects.toMatchObject({ kind: 'malformed' });
  });

  it('keeps every retired key and backup that processes add at the same time', async () => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f'];
    const backup = { path: '', takenAt: '', node: '', bytes: 0, sha256: '', rules: [], keys: [] };
    await Promise.all(
      names.flatMap((name, index) => {
        const store = index % 2 === 0 ? holder : other;
        return [
          retireKeys(store, [createEncryptionKey('secretbox', name)], { now: 0, operation: name }),
          addBackups(store, [{ ...backup, name }]),
        ];
      }),
    );
    expect((await readRetiredKeys(other)).map(({ name }) => name).sort()).toEqual(names);
    expect((await readBackups(other)).map(({ name }) => name).sort()).toEqual(names);
  });

  it('creates pending operations with valid, unique names and lists them in order', async () => {
    const status = { ...pendingStatus(), message: expect.stringMatching(/^(not started|waiting for a controller)/) };
    expect(await other.createOperation({ name: 'b', spec })).toMatchObject({ spec, status });
    await other.createOperation({ name: 'a', spec });
    await expect(other.createOperation({ name: 'a', spec })).rejects.toMatchObject({ kind: 'exists' });
    await expect(other.createOperation({ name: 'a.b', spec })).rejects.toMatchObject({ kind: 'malformed' });
    expect((await holder.listOperations()).map(({ metadata }) => metadata.name)).toEqual(['a', 'b']);
  });

  it('refuses to update an operation that has changed since it was read', async () => {
    const seen = await other.createOperation({
      name: 'a',
      spec,
      annotations: { [HANDOFF_ANNOTATION]: 'x', kept: 'y' },
    });
    const paused = await other.updateOperation(seen, { spec: { paused: true } });
    const status = { ...pendingStatus(), stage: 'AwaitingCredentials' as const };
    await expect(holder.updateOperation(seen, { status })).rejects.toThrow(StaleOperationError);
    const updated = await holder.updateOperation(paused, { status, dropHandoff: true });
    expect([updated.metadata.generation, updated.metadata.annotations, updated.status]).toEqual([
      2,
      { kept: 'y' },
      status,
    ]);
    expect(await other.readOperation('a')).toEqual(updated);
  });

  it("replaces a nested object in an operation's spec on update, instead of merging it", async () => {
    const created = await other.createOperation({
      name: 'a',
      spec: { ...spec, type: 'KeyRotation', keyRotation: { awaitApproval: true } },
    });
    const updated = await other.updateOperation(created, { spec: { keyRotation: { retainKeys: 1 } } });
    expect(updated.spec.keyRotation).toEqual({ retainKeys: 1 });
  });

  it('keeps a deleted operation until its finalizer is removed', async () => {
    const created = await other.createOperation({ name: 'a', spec, finalizers: [ROTATION_FINALIZER] });
    const deleted = (await other.deleteOperation('a')) ?? created;
    expect(deleted.metadata.deletionTimestamp).toBeDefined();
    expect(deleted.metadata.generation).toBe(created.metadata.generation + 1);
    await holder.updateOperation(deleted, { status: pendingStatus(), finalizers: [] });
    expect([await other.readOperation('a'), await other.deleteOperation('a')]).toEqual([undefined, undefined]);
    await expect(holder.updateOperation(deleted, { status: pendingStatus() })).rejects.toThrow(StaleOperationError);
  });

  it('keeps the audit trail of several writers in order', async () => {
    const entries = [...'abcdefg'].map((letter) => ({ ...entry, message: letter.repeat(12_000) }));
    for (const [index, each] of entries.entries()) await (index % 2 ? holder : other).appendAudit(each);
    expect(await other.readAudit()).toEqual({ entries, torn: 0 });
  });

  it('reports the talosconfig as missing if none is stored', async () => {
    await expect(other.readTalosconfig()).rejects.toMatchObject({ kind: 'missing' });
    expect(await other.readCredential('talosconfig')).toBeUndefined();
  });
}
