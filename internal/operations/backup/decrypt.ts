import { createHash } from 'node:crypto';
import { type Census, countEntries } from '../../../pkg/etcd/census.ts';
import { type EtcdEntry, readSnapshot, verifySnapshot } from '../../../pkg/etcd/index.ts';
import { cipherFingerprint, type EncryptionLayout, isLocalKey, layoutPatch } from '../../../pkg/machineconfig/index.ts';
import { bootstrapTokenId } from '../../../pkg/pki/index.ts';
import { namesIn } from '../../engine/repair/key-names.ts';
import { hasTemporaryName } from '../../rotation/keys/key-name.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import { currentEncryption, writingWithCurrent } from '../../rotation/keys/restored.ts';
import { withKeyNames } from '../../rotation/repair/key-names.ts';
import type { Backup, NeededKey } from '../../store/backup-catalog.ts';
import { ENCRYPTION_PATCH_DOCUMENT } from '../../store/documents.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { readCurrentKeys, readCurrentLayout } from '../../store/retired-keys.ts';
import { OperationError } from '../error.ts';
import { isPlainFileThere, writeKeyFile } from '../handoff/private-file.ts';
import { type BackupStore, localKeys, openBackup, readKnownKeys, restoreLayout } from './backup-keys.ts';
import { recordOf } from './catalog.ts';
import { isPlainSnapshot, readPlainSnapshot } from './plain-snapshot.ts';
import { isUnknownKey, keysToTry, layoutThatReads, neededKeys } from './snapshot-keys.ts';
import type { Versions } from './take.ts';

/** The files for a restore, and what restoring them brings back. */
export interface DecryptedBackup extends Versions {
  readonly snapshot: string;
  /**
   * A machine config patch that decrypts with the snapshot's keys and encrypts with the current key. Absent if the
   * store has none of the snapshot's keys.
   */
  readonly patch: string | undefined;
  readonly keys: readonly NeededKey[];
  readonly missingKeys: readonly NeededKey[];
  /** Those of `keys` that a rotation has replaced. */
  readonly retiredKeys: readonly NeededKey[];
  /** The bootstrap token Secrets, as `namespace/name`, if the snapshot predates the current bootstrap token. */
  readonly oldBootstrapTokens: readonly string[];
}

/** A snapshot to restore. The patch is written to `TO.patch.yaml`. */
export interface DecryptRequest {
  readonly from: string;
  /** Where a backup is decrypted to. A plain snapshot is not copied. */
  readonly to: string;
}

/**
 * Prepares a backup, or a plain snapshot from another tool, for a restore. Its keys are found by trying them on its
 * objects. Does not contact the cluster, and never replaces a file.
 */
export async function decryptBackup(store: BackupStore, { from, to }: DecryptRequest): Promise<DecryptedBackup> {
  const isPlain = await isPlainSnapshot(from);
  const patch = `${to}.patch.yaml`;
  for (const path of isPlain ? [patch] : [to, patch]) {
    if (await isPlainFileThere(path))
      throw new OperationError('refused', `${path} already exists`, 'Choose another --to.');
  }
  const backup = isPlain ? undefined : await recordOf(store, from, await decryptTo(store, from, to));
  const snapshot = isPlain ? from : to;

  const { bundle } = await store.readBundle();
  const tokens: string[] = [];
  // A snapshot from the middle of a rotation may need a key that only the rotation record has.
  const pending = (await readKeyRecord(store, bundle))?.encryption?.route.flatMap(localKeys) ?? [];
  const known = [...(await readKnownKeys(store)), ...pending];
  const census = await countEntries(notingTokens(readSnapshot(readPlainSnapshot(snapshot)), tokens), {
    keys: keysToTry(known),
  });
  const recorded = backup && restoreLayout(backup, new Map(known.map((key) => [cipherFingerprint(key), key.secret])));
  const currentLayout = await namedAsIn(census, store, await readCurrentLayout(store, bundle));
  const layout = layoutThatReads(recorded ?? currentLayout, census);
  const keys = neededKeys(layout, census).filter(({ objects }) => objects > 0);
  const missing = keys.filter(isUnknownKey);
  const isUseful = missing.length === 0 || missing.length < keys.length;
  const stored = await readCurrentKeys(store, bundle);
  const now = currentEncryption(currentLayout, stored);
  if (isUseful) await writeKeyFile(patch, layoutPatch(now === undefined ? layout : writingWithCurrent(layout, now)));

  const current = [...stored, ...pending].map(cipherFingerprint);
  const currentToken = `kube-system/bootstrap-token-${bootstrapTokenId(bundle.bootstrapToken)}`;
  return {
    snapshot,
    talosVersion: backup?.talosVersion,
    kubernetesVersion: backup?.kubernetesVersion,
    installImage: backup?.installImage,
    patch: isUseful ? patch : undefined,
    keys,
    missingKeys: missing.map((key) => recordedAs(key, backup)),
    retiredKeys: keys.filter(({ fingerprint }) => fingerprint !== undefined && !current.includes(fingerprint)),
    oldBootstrapTokens: tokens.includes(currentToken) ? [] : tokens,
  };
}

/**
 * Gives the current encryption key the name that it has in the snapshot, unless the store has an encryption patch. Only
 * that patch records a custom key name.
 */
async function namedAsIn(
  census: Pick<Census, 'groups'>,
  store: BackupStore,
  layout: EncryptionLayout,
): Promise<EncryptionLayout> {
  const key = writerFor(layout, 'secrets');
  if (!isLocalKey(key) || (await store.readDocument(ENCRYPTION_PATCH_DOCUMENT)) !== undefined) return layout;
  const names = namesIn(census, key).filter((each) => !hasTemporaryName(each));
  return withKeyNames(layout, names.slice(0, 1));
}

/** Decrypts a backup to a file, and returns the SHA-256 of the snapshot. */
async function decryptTo(store: BackupStore, from: string, to: string): Promise<string> {
  const hash = createHash('sha256');
  async function* hashed(): AsyncGenerator<Uint8Array> {
    for await (const chunk of verifySnapshot(openBackup(store, from))) {
      hash.update(chunk);
      yield chunk;
    }
  }
  await writeKeyFile(to, hashed());
  return hash.digest('hex');
}

async function* notingTokens(entries: AsyncIterable<EtcdEntry>, tokens: string[]): AsyncGenerator<EtcdEntry> {
  for await (const entry of entries) {
    const name = /\/secrets\/(kube-system\/bootstrap-token-[a-z0-9]{6})$/.exec(entry.key)?.[1];
    if (name !== undefined) tokens.push(name);
    yield entry;
  }
}

/** Looks up a missing key in the backup's metadata. Its fingerprint there tells the user which export holds it. */
function recordedAs(key: NeededKey, backup: Backup | undefined): NeededKey {
  const isSame = ({ provider, name, objects }: NeededKey): boolean =>
    provider === key.provider && name === key.name && objects === key.objects;
  return backup?.keys.find(isSame) ?? key;
}
