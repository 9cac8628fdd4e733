import { createHash } from 'node:crypto';
import type { Census } from '../../../pkg/etcd/census.ts';
import { verifySnapshot } from '../../../pkg/etcd/index.ts';
import { cipherFingerprint, type EncryptionLayout, isLocalKey, layoutPatch } from '../../../pkg/machineconfig/index.ts';
import { bootstrapTokenId } from '../../../pkg/pki/index.ts';
import { namesIn } from '../../engine/repair/key-names.ts';
import type { History } from '../../rotation/history/changes.ts';
import { changesTo, positionAt } from '../../rotation/history/stranded.ts';
import { hasTemporaryName } from '../../rotation/keys/key-name.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import { currentEncryption, writingWithCurrent } from '../../rotation/keys/restored.ts';
import { layoutAt } from '../../rotation/keys/route.ts';
import { withKeyNames } from '../../rotation/repair/key-names.ts';
import type { Backup, NeededKey } from '../../store/backup-catalog.ts';
import type { HistoryStore } from '../../store/changes.ts';
import { addChanges } from '../../store/cluster-history.ts';
import { ENCRYPTION_PATCH_DOCUMENT } from '../../store/documents.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { readCurrentKeys, readCurrentLayout } from '../../store/retired-keys.ts';
import { readPendingValues, readStrandedRotation } from '../../store/stranded-rotation.ts';
import { OperationError } from '../error.ts';
import { inventoryOf } from '../export/inventory.ts';
import { isPlainFileThere, writeKeyFile } from '../handoff/private-file.ts';
import {
  type BackupStore,
  openBackup,
  readKeyring,
  readKnownKeys,
  readPendingKeys,
  restoreLayout,
} from './backup-keys.ts';
import { recordOf } from './catalog.ts';
import { type SavedExport, saveExports } from './held-exports.ts';
import { isPlainSnapshot } from './plain-snapshot.ts';
import { readContents } from './snapshot-contents.ts';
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
  /** If keys are missing, the exports from the snapshot that may hold them. */
  readonly exports: readonly SavedExport[];
  /** Those of `keys` that a rotation has replaced. */
  readonly retiredKeys: readonly NeededKey[];
  /** The bootstrap token Secrets, as `namespace/name`, if the snapshot predates the current bootstrap token. */
  readonly oldBootstrapTokens: readonly string[];
}

/** A snapshot to restore. The patch is written to `TO.patch.yaml`, and an export from it to `TO.export.age`. */
export interface DecryptRequest {
  readonly from: string;
  /** Where a backup is decrypted to. A plain snapshot is not copied. */
  readonly to: string;
}

/**
 * Prepares a backup, or a plain snapshot from another tool, for a restore. Its keys are found by trying them on its
 * objects. Does not contact the cluster, and never replaces a file.
 */
export async function decryptBackup(
  store: BackupStore & HistoryStore,
  { from, to }: DecryptRequest,
): Promise<DecryptedBackup> {
  const isPlain = await isPlainSnapshot(from);
  const patch = `${to}.patch.yaml`;
  for (const path of isPlain ? [patch] : [to, patch]) {
    if (await isPlainFileThere(path))
      throw new OperationError('refused', `${path} already exists`, 'Choose another --to.');
  }
  const backup = isPlain ? undefined : await recordOf(store, from, await decryptTo(store, from, to));
  const snapshot = isPlain ? from : to;

  const { bundle } = await store.readBundle();
  const pending = await readPendingKeys(store);
  const known = [...(await readKnownKeys(store)), ...pending];
  const { census, tokens, history, exports } = await readContents(snapshot, keysToTry(known), await readHeld(store));
  const rotated = await followRotation(store, history);
  const recorded = backup && restoreLayout(backup, await readKeyring(store, pending));
  const currentLayout = rotated ?? (await namedAsIn(census, store, await readCurrentLayout(store, bundle)));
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
    exports: missing.length === 0 ? [] : await saveExports(exports, to),
    retiredKeys: keys.filter(({ fingerprint }) => fingerprint !== undefined && !current.includes(fingerprint)),
    oldBootstrapTokens: tokens.includes(currentToken) ? [] : tokens,
  };
}

/** The fingerprints of a store's keys and pending secrets, as the label of an export lists them. */
async function readHeld(store: BackupStore & HistoryStore): Promise<Set<string>> {
  const knowledge = await readKnowledge(store);
  const { keys, attached } = await inventoryOf(knowledge.bundle, store);
  const pending = Object.values(await readPendingValues(store, knowledge));
  return new Set([...keys, ...attached, ...pending.filter((each) => each !== undefined)]);
}

/**
 * Records what the snapshot's history says about the end of a rotation that has no operation here, for the later steps
 * of the restore. Only changes to that rotation's own secrets are taken from it. Returns the encryption config that the
 * rotation has reached, if it changes that.
 */
async function followRotation(store: HistoryStore, history: History): Promise<EncryptionLayout | undefined> {
  const stranded = await readStrandedRotation(store);
  if (stranded === undefined) return undefined;
  await addChanges(store, changesTo(history, stranded.pending));
  const { stage } = (await readStrandedRotation(store)) ?? stranded;
  const route = (await readKeyRecord(store, (await store.readState()).bundle))?.encryption?.route;
  return route && layoutAt(route, positionAt(stage));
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

/** Looks up a missing key in the backup's metadata. Its fingerprint there tells the user which export holds it. */
function recordedAs(key: NeededKey, backup: Backup | undefined): NeededKey {
  const isSame = ({ provider, name, objects }: NeededKey): boolean =>
    provider === key.provider && name === key.name && objects === key.objects;
  return backup?.keys.find(isSame) ?? key;
}
