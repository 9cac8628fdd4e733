import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import type { History } from '../rotation/history/changes.ts';
import { addBackups, BACKUPS_DOCUMENT, readBackups } from './backup-catalog.ts';
import { BACKUP_KEYS_DOCUMENT, copyBackupKeys } from './backup-keys.ts';
import { addChanges, readHistory } from './cluster-history.ts';
import { CONFIRMED_NODES_DOCUMENT, readConfirmedNodes, saveConfirmedNodes } from './confirmed-nodes.ts';
import { type DocumentStore, documentsIn, ENCRYPTION_PATCH_DOCUMENT, HISTORY_DOCUMENT } from './documents.ts';
import { addLeaks, LEAKED_SECRETS_DOCUMENT, readLeaks } from './leaked-secrets.ts';
import { LOST_ROTATION_DOCUMENT } from './lost-rotation.ts';
import { choosePatch } from './patch-choice.ts';
import { addRetiredKeys, RETIRED_KEYS_DOCUMENT, readRetiredKeys } from './retired-keys.ts';

type Merge = (store: DocumentStore, source: DocumentStore, bundle: SecretsBundle) => Promise<void>;

/**
 * For each exported file, the function that merges it into the store's file of that name and writes nothing else. The
 * retired keys come first, so that the keys of an encryption patch are saved before the merge discards that patch.
 */
const MERGES: Readonly<Record<string, Merge>> = {
  async [RETIRED_KEYS_DOCUMENT](store, source, bundle) {
    const { displaced } = await choosePatch(store, source, bundle);
    await addRetiredKeys(store, [...(await readRetiredKeys(source)), ...displaced]);
  },
  [BACKUP_KEYS_DOCUMENT]: (store, source) => copyBackupKeys(source, store),
  async [ENCRYPTION_PATCH_DOCUMENT](store, source, bundle) {
    const { text } = await choosePatch(store, source, bundle);
    if (text === (await store.readDocument(ENCRYPTION_PATCH_DOCUMENT))) return;
    await (text
      ? store.writeDocument(ENCRYPTION_PATCH_DOCUMENT, text)
      : store.removeDocument(ENCRYPTION_PATCH_DOCUMENT));
  },
  [BACKUPS_DOCUMENT]: async (store, source) => addBackups(store, await readBackups(source)),
  [LEAKED_SECRETS_DOCUMENT]: async (store, source) => addLeaks(store, await readLeaks(source)),
  [CONFIRMED_NODES_DOCUMENT]: async (store, source) => saveConfirmedNodes(store, await readConfirmedNodes(source)),
  [HISTORY_DOCUMENT]: async (store, source) => addChanges(store, (await readHistory(source)).changes),
  async [LOST_ROTATION_DOCUMENT](store, source) {
    const text = await source.readDocument(LOST_ROTATION_DOCUMENT);
    if (text !== undefined && (await store.readDocument(LOST_ROTATION_DOCUMENT)) === undefined)
      await store.writeDocument(LOST_ROTATION_DOCUMENT, text);
  },
};

/** The names of the store's files that are exported with the bundle. */
export const EXPORTED_DOCUMENTS: readonly string[] = Object.keys(MERGES);

/**
 * Merges the files embedded in an export into a store that holds `bundle`, keeping every key and backup of both. Every
 * way of loading an export uses this. Idempotent. `names` limits the files that are written.
 */
export async function mergeDocuments(
  store: DocumentStore,
  documents: ReadonlyMap<string, string>,
  bundle: SecretsBundle,
  names: readonly string[] = EXPORTED_DOCUMENTS,
): Promise<void> {
  const source = documentsIn(new Map(documents));
  for (const name of names) await MERGES[name]?.(store, source, bundle);
}

/** Reads the store's files that are exported with the bundle. The exported history holds only the given changes. */
export async function readExportedDocuments(store: DocumentStore, changes: History): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const name of EXPORTED_DOCUMENTS.filter((each) => each !== HISTORY_DOCUMENT)) {
    const text = await store.readDocument(name);
    if (text !== undefined) found.set(name, text);
  }
  await addChanges(documentsIn(found), changes);
  // An export must not fail on a damaged list or operation, because it may save the only copy of a key.
  await addLeaks(documentsIn(found), await readLeaks(store).catch(() => []));
  return found;
}
