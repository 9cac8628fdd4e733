import { join } from 'node:path';
import { isRepair } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { type BundleDocument, bundleFromParts, openBundle } from '../../../pkg/bundle/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { documentsIn } from '../../store/documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readRetiredKeys } from '../../store/retired-keys.ts';
import { readPrivateFile, writePrivateFile } from '../handoff/private-file.ts';
import { type Attachments, attach, readKeyDocuments } from './attachments.ts';
import { pendingNotes } from './completeness.ts';
import { type ExportedBundle, type ExportOptions, exportDocument } from './export-bundle.ts';
import type { RegisteredBackup } from './registered.ts';

/** Holds the time of the last change that an export includes. */
const MARKER = 'bundle-exported';

interface ClusterDirectory {
  readonly store: ClusterStore;
  readonly directory: string;
}

/** Exports the bundle of a cluster directory, with its retired keys, its encryption patch and its list of backups. */
export async function backUpDirectory(
  { store, directory }: ClusterDirectory,
  options: ExportOptions,
): Promise<RegisteredBackup> {
  const changedAt = await lastChange(store);
  const notes = await pendingNotes(store);
  const exported = await exportWith(await store.readBundle(), await readKeyDocuments(store), options);
  return {
    ...exported,
    async recordSaved() {
      try {
        if (changedAt !== undefined) await writePrivateFile(join(directory, MARKER), `${changedAt}\n`);
        return notes;
      } catch (error) {
        return [...notes, `cannot clear BundleBackupStale: ${(error as Error).message}`];
      }
    },
  };
}

async function exportWith(
  document: BundleDocument,
  attachments: Attachments,
  options: ExportOptions,
): Promise<ExportedBundle> {
  if (attachments.size === 0) return exportDocument(document, options);
  const { path, recipients } = options;
  const original = decodeText(document.expose());
  // Attachments are a comment, which JSON does not have.
  const text = original.trimStart().startsWith('{')
    ? decodeText(bundleFromParts(document.bundle, options).expose())
    : original;
  const exported = await exportDocument(await openBundle(Buffer.from(attach(text, attachments)), { path }), options);
  if (recipients !== undefined) return exported;
  return { ...exported, bytes: await document.seal(exported.bytes, path), encrypted: document.encrypted };
}

/** Records that a new directory's retired keys are in the export that it is imported from. */
export async function recordImported(directory: string, attachments: Attachments): Promise<void> {
  const times = (await readRetiredKeys(documentsIn(new Map(attachments)))).map(({ retiredAt }) => retiredAt);
  if (times.length > 0) await writePrivateFile(join(directory, MARKER), `${times.sort().at(-1)}\n`);
}

/** Whether a rotation has changed a CA or key since the last export. */
export async function isBundleBackupStale({ store, directory }: ClusterDirectory): Promise<boolean> {
  return ((await lastChange(store)) ?? '') > ((await readPrivateFile(join(directory, MARKER)))?.trim() ?? '');
}

async function lastChange(store: ClusterStore): Promise<string | undefined> {
  const rotations = (await store.listOperations()).filter(({ spec }) => !isRepair(spec) && !keepsKey(spec));
  const completed = rotations.flatMap(({ status }) => status.completedAt ?? []);
  // An abort can change the bundle too, and its operation is gone.
  const replaced = (await store.readAudit()).entries
    .filter(({ effect, outcome }) => effect === 'replace-bundle' && outcome === 'ok')
    .map(({ time }) => time);
  return [...completed, ...replaced, ...(await readRetiredKeys(store)).map(({ retiredAt }) => retiredAt)].sort().at(-1);
}
