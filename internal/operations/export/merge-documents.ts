import { addBackups, readBackups } from '../../store/backup-catalog.ts';
import { copyBackupKeys } from '../../store/backup-keys.ts';
import { readConfirmedNodes, saveConfirmedNodes } from '../../store/confirmed-nodes.ts';
import { type DocumentStore, documentsIn, ENCRYPTION_PATCH_DOCUMENT } from '../../store/documents.ts';
import { addLeaks, readLeaks } from '../../store/leaked-secrets.ts';
import { addRetiredKeys, readRetiredKeys } from '../../store/retired-keys.ts';
import type { Attachments } from './attachments.ts';

/**
 * Adds key documents to a store that may have some from an earlier registration. Neither side loses a key or a backup.
 * Errors: `exists`, before any write, if the store has another encryption patch.
 */
export async function mergeDocuments(store: DocumentStore, documents: Attachments): Promise<void> {
  const patch = documents.get(ENCRYPTION_PATCH_DOCUMENT);
  if (patch !== undefined) await store.writeDocument(ENCRYPTION_PATCH_DOCUMENT, patch, { create: true });
  const source = documentsIn(new Map(documents));
  await addRetiredKeys(store, await readRetiredKeys(source));
  await copyBackupKeys(source, store);
  await addBackups(store, await readBackups(source));
  await addLeaks(store, await readLeaks(source));
  await saveConfirmedNodes(store, await readConfirmedNodes(source));
}
