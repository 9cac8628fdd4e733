import { join } from 'node:path';
import { isRepair } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import type { Attachments } from '../../store/attachments.ts';
import { EXPORT_MARKER } from '../../store/directory/layout.ts';
import { documentsIn } from '../../store/documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readExportedDocuments } from '../../store/merge-documents.ts';
import { readRetiredKeys } from '../../store/retired-keys.ts';
import { readPrivateFile, writePrivateFile } from '../handoff/private-file.ts';
import { pendingNotes } from './completeness.ts';
import type { ExportOptions } from './export-bundle.ts';
import { whyOutdated } from './outdated.ts';
import { exportStore, type StoreExport } from './write-export.ts';

interface ClusterDirectory {
  readonly store: ClusterStore;
  readonly directory: string;
}

/** Exports the bundle of a cluster directory, with its retired keys, its encryption patch and its list of backups. */
export async function backUpDirectory(
  { store, directory }: ClusterDirectory,
  options: ExportOptions,
): Promise<StoreExport> {
  // Do not record an outdated bundle as exported, because that export does not back up the current keys.
  const changedAt = (await whyOutdated(store)) ? undefined : await lastChange(store);
  const notes = await pendingNotes(store);
  const exported = await exportStore(store, await store.readBundle(), options);
  return {
    ...exported,
    async recordSaved(lasting = []) {
      try {
        if (changedAt !== undefined) await writeMarker(directory, changedAt, lasting);
        return notes;
      } catch (error) {
        return [...notes, `cannot clear BundleBackupStale: ${(error as Error).message}`];
      }
    },
  };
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
