import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename } from 'node:path';
import { BundleError } from '../../../pkg/bundle/index.ts';
import { Backup, type NeededKey, readBackups, unlistBackup } from '../../store/backup-catalog.ts';
import { OperationError } from '../error.ts';
import { readPrivateFile } from '../handoff/private-file.ts';
import { type BackupStore, missingKeys, openBackup, readKeyring, readPendingKeys } from './backup-keys.ts';

/** A listed backup, and whether it can be restored from here. */
export interface ListedBackup extends Backup {
  readonly fileFound: boolean;
  /** Whether a backup key in the store decrypts the start of the file. */
  readonly opens: boolean;
  readonly missingKeys: readonly NeededKey[];
}

/** The path of the manifest file that is stored beside a backup. */
export function manifestPath(path: string): string {
  return `${path}.json`;
}

/** The path of the export that is copied beside a backup of the controller's own cluster. */
export function exportPath(path: string): string {
  return `${path}.export.age`;
}

/** Lists the etcd backups, oldest first, and checks whether each can be decrypted. */
export async function listBackups(store: BackupStore): Promise<ListedBackup[]> {
  const keyring = await readKeyring(store, await readPendingKeys(store).catch(() => []));
  const listed: ListedBackup[] = [];
  for (const backup of await readBackups(store)) {
    const fileFound = existsSync(backup.path);
    const opens = fileFound && (await canOpen(store, backup.path));
    listed.push({ ...backup, fileFound, opens, missingKeys: missingKeys(backup, keyring) });
  }
  return listed;
}

async function canOpen(store: BackupStore, path: string): Promise<boolean> {
  try {
    await using chunks = openBackup(store, path);
    await chunks.next();
    return true;
  } catch (error) {
    if (!(error instanceof BundleError)) throw error;
    return false;
  }
}

/** The metadata of the backup with this SHA-256: from the store's list, or else from the manifest beside its file. */
export async function recordOf(store: BackupStore, path: string, sha256: string): Promise<Backup | undefined> {
  const listed = (await readBackups(store)).find((backup) => backup.sha256 === sha256);
  if (listed !== undefined) return listed;
  try {
    const beside = Backup.parse(JSON.parse((await readPrivateFile(manifestPath(path))) ?? ''));
    return beside.sha256 === sha256 ? beside : undefined;
  } catch {
    // Ignore an unreadable manifest: the snapshot can still be restored by trying each known key on it.
    return undefined;
  }
}

/** Deletes a backup's files and unlists it, so that its keys may be pruned. Errors: `not-found`. */
export async function deleteBackup(store: BackupStore, name: string): Promise<Backup> {
  const backup = (await readBackups(store)).find((each) => each.name === name);
  if (backup === undefined) throw unknownBackup(name);
  await remove(store, backup);
  return backup;
}

async function remove(store: BackupStore, backup: Backup): Promise<void> {
  const { name } = backup;
  // Delete only a file that is named after the backup. With a controller, other users can write the list of backups, so
  // its paths could name any file on this host.
  if (basename(backup.path) === `${name}.db.age`) {
    for (const path of [backup.path, manifestPath(backup.path), exportPath(backup.path)])
      await rm(path, { force: true });
  }
  await unlistBackup(store, name);
}

/** Deletes all but the newest `keep` backups, and returns their names. */
export async function pruneBackups(store: BackupStore, keep: number): Promise<string[]> {
  const old = (await readBackups(store)).slice(0, -keep);
  for (const backup of old) await remove(store, backup);
  return old.map(({ name }) => name);
}

export function unknownBackup(name: string): OperationError {
  return new OperationError('not-found', `backup "${name}" not found`, 'See "ichor etcd backup list".');
}

export function movedBackup({ name, path }: Backup): OperationError {
  return new OperationError(
    'not-found',
    `backup "${name}" is no longer at ${path}`,
    'Pass the path of a copy instead of the name.',
  );
}
