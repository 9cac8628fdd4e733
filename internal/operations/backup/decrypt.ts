import { createHash } from 'node:crypto';
import { verifySnapshot } from '../../../pkg/etcd/index.ts';
import { layoutPatch } from '../../../pkg/machineconfig/index.ts';
import type { NeededKey } from '../../store/backup-catalog.ts';
import { OperationError } from '../error.ts';
import { isPlainFileThere, writeKeyFile } from '../handoff/private-file.ts';
import { type BackupStore, missingKeys, openBackup, readKeyring, restoreLayout } from './backup-keys.ts';
import { recordOf } from './catalog.ts';

/** The files for a restore. */
export interface DecryptedBackup {
  readonly snapshot: string;
  /** A machine config patch with the snapshot's encryption keys. Absent if they are missing or were not recorded. */
  readonly patch: string | undefined;
  readonly missingKeys: readonly NeededKey[];
}

/** Decrypts a backup file without contacting the cluster. Never replaces a file. */
export async function decryptBackup(
  store: BackupStore,
  { from, to }: { readonly from: string; readonly to: string },
): Promise<DecryptedBackup> {
  const patch = `${to}.patch.yaml`;
  for (const path of [to, patch]) {
    if (await isPlainFileThere(path))
      throw new OperationError('refused', `${path} already exists`, 'Choose another --to.');
  }
  const hash = createHash('sha256');
  async function* hashed(): AsyncGenerator<Uint8Array> {
    for await (const chunk of verifySnapshot(openBackup(store, from))) {
      hash.update(chunk);
      yield chunk;
    }
  }
  await writeKeyFile(to, hashed());

  const backup = await recordOf(store, from, hash.digest('hex'));
  if (backup === undefined) return { snapshot: to, patch: undefined, missingKeys: [] };
  const keyring = await readKeyring(store);
  const layout = restoreLayout(backup, keyring);
  if (layout !== undefined) await writeKeyFile(patch, layoutPatch(layout));
  return { snapshot: to, patch: layout && patch, missingKeys: missingKeys(backup, keyring) };
}
