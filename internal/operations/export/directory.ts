import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isRepair } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import type { Attachments } from '../../store/attachments.ts';
import { documentsIn } from '../../store/documents.ts';
import { EXPORT_MARKER } from '../../store/files/layout.ts';
import type { ClusterStore, EmbeddedStore } from '../../store/index.ts';
import { readExportedDocuments } from '../../store/merge-documents.ts';
import { whyOutdated } from '../../store/outdated-bundle.ts';
import { readRetiredKeys } from '../../store/retired-keys.ts';
import { setAsideKeyNotes } from '../../store/set-aside.ts';
import { OperationError } from '../error.ts';
import { readPrivateFile, writePrivateFile } from '../handoff/private-file.ts';
import { readSources } from '../restore/sources.ts';
import { outdatedWarning, pendingNotes } from './completeness.ts';
import { type ExportOptions, exportDocument } from './export-bundle.ts';
import { whyCopyStays } from './export-file.ts';
import { exportStore, type StoreExport } from './write-export.ts';

interface ClusterDirectory {
  readonly store: ClusterStore;
  readonly directory: string;
}

/** Exports the bundle of a cluster directory, with its retired keys, its encryption patch and its list of backups. */
export async function backUpDirectory(store: EmbeddedStore, options: ExportOptions): Promise<StoreExport> {
  const notes = [...(await pendingNotes(store)), ...(await setAsideKeyNotes(store, 'export again'))];
  const document = await store.readBundle();
  const outdated = await whyOutdated(store);
  // Nothing is recorded for an outdated bundle, because no node has confirmed that its export has the current keys.
  if (outdated) return { ...(await exportOutdated(store, options, outdated)), recordSaved: async () => notes };
  // This may retire keys, which an age bundle would encrypt for the recipients of the export. A failure keeps the copy.
  if (document.encryption !== 'age' || !options.recipients) await store.kept.follow().catch(() => undefined);
  const changedAt = await lastChange(store);
  const exported = await exportStore(store, document, options);
  return {
    ...exported,
    async recordSaved(lasting = []) {
      if (!(await readFile(options.path)).equals(exported.bytes)) {
        const problem = `${options.path} reads back differently from what was written`;
        throw new OperationError('directory', problem, 'Export to another disk.');
      }
      try {
        if (changedAt !== undefined) await writeMarker(store.directory, changedAt, lasting);
        const hasCopy = (await store.kept.copies()).length > 0;
        const why = hasCopy ? await whyCopyStays(options.path, exported, store.directory) : undefined;
        if (why !== undefined) return [...notes, why];
        if (changedAt !== undefined || hasCopy) await store.kept.recordExport(options.path, document);
        return notes;
      } catch (error) {
        return [...notes, `cannot clear BundleBackupStale: ${(error as Error).message}`];
      }
    },
  };
}

/** Exports the newer copy if there is one. An outdated bundle's recipients get no key that they lack. */
async function exportOutdated(
  store: EmbeddedStore,
  options: ExportOptions,
  why: string,
): Promise<Omit<StoreExport, 'recordSaved'>> {
  const copy = (await readSources(store)).sources.find(({ isExport }) => !isExport);
  if (copy !== undefined) {
    const warning = `the bundle is outdated: ${why}. This export has the newer keys from ${copy.document.path}, which no node has confirmed.`;
    return { ...(await exportStore(copy.store, copy.document, options)), warning };
  }
  const document = await store.readBundle();
  if (options.recipients || !(await store.isSealedOtherwise())) return exportStore(store, document, options);
  const warning = `${outdatedWarning(why)} It omits the retired keys, which have other recipients. To include them, use --recipient.`;
  return { ...(await exportDocument(document, options)), warning };
}

/** Marks the retired keys of a new directory as exported, because they were imported from an export. */
export async function recordImported(directory: string, attachments: Attachments): Promise<void> {
  const keys = await readRetiredKeys(documentsIn(new Map(attachments)));
  const times = keys.map(({ retiredAt }) => retiredAt).sort();
  if (keys.length > 0) await writeMarker(directory, times.at(-1) ?? '', keys.map(cipherFingerprint));
}

function writeMarker(directory: string, changedAt: string, keys: readonly string[]): Promise<void> {
  return writePrivateFile(join(directory, EXPORT_MARKER), `${[changedAt, ...keys].join('\n')}\n`);
}

/** Whether a rotation has changed a CA or key since the last export. */
export async function isBundleBackupStale({ store, directory }: ClusterDirectory): Promise<boolean> {
  // Throw if the files that an export includes cannot be decrypted, as after a change of the bundle's recipients.
  await readExportedDocuments(store, []);
  return (
    ((await lastChange(store)) ?? '') > ((await readPrivateFile(join(directory, EXPORT_MARKER)))?.split(/\s/)[0] ?? '')
  );
}

async function lastChange(store: ClusterStore): Promise<string | undefined> {
  const rotations = (await store.listOperations()).filter(({ spec }) => !isRepair(spec) && !keepsKey(spec));
  const completed = rotations.flatMap(({ status }) => status.completedAt ?? []);
  // Also read the audit trail, because an abort can change the bundle and leaves no operation behind.
  const replaced = (await store.readAudit()).entries
    .filter(({ effect, outcome }) => effect === 'replace-bundle' && outcome === 'ok')
    .map(({ time }) => time);
  return [...completed, ...replaced, ...(await readRetiredKeys(store)).map(({ retiredAt }) => retiredAt)].sort().at(-1);
}
