import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { keyLabel } from '../../operations/backup/backup-keys.ts';
import {
  deleteBackup,
  type ListedBackup,
  listBackups,
  movedBackup,
  pruneBackups,
  unknownBackup,
} from '../../operations/backup/catalog.ts';
import { decryptBackup } from '../../operations/backup/decrypt.ts';
import { MAX_BACKUPS, takeBackup } from '../../operations/backup/take.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { type Backup, type NeededKey, readBackups } from '../../store/backup-catalog.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import { countOption } from '../count-option.ts';
import type { ExitName } from '../exit-codes.ts';
import { checkName } from '../import/export-bundle.ts';
import { openTarget, type Target } from '../open-target.ts';
import { refuseOwnFile } from '../own-files.ts';
import { textTable } from '../text-table.ts';

function keysText(keys: readonly NeededKey[]): string {
  return keys.map(keyLabel).join(', ') || 'none';
}

function sizeText({ bytes }: Backup): string {
  return bytes < 2 ** 20 ? `${Math.ceil(bytes / 1_024)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

async function checkTarget({ argument }: Invocation, target: Target): Promise<void> {
  if (argument !== undefined && target.kind === 'directory') await checkName(argument, target);
}

/** `ichor etcd backup now` */
export async function backupNow(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const keep = countOption(options, 'keep', MAX_BACKUPS - 1);
  await using target = await openTarget(invocation, { bundle: true });
  await checkTarget(invocation, target);
  const directory = resolve(
    environment.workingDirectory,
    text(options, 'backupDir') ?? join(target.directory, 'backups'),
  );
  if (target.kind === 'directory') await refuseOwnFile(directory, target.directory);
  const { store } = target;
  const { clock, interrupted: signal } = environment;
  using view = createClusterView({ store, clock, connections: await environment.connections() });

  const backup = await takeBackup({ store, view, clock }, { directory, signal });

  const unknown = backup.keys.filter(
    ({ fingerprint, endpoint }) => fingerprint === undefined && endpoint === undefined,
  );
  if (unknown.length > 0)
    output.say(`warning: some objects are stored under keys that ${backup.node} does not have: ${keysText(unknown)}`);
  // An older backup may hold the only readable copy of those objects.
  const deleted = keep === undefined || unknown.length > 0 ? [] : await pruneBackups(store, keep);
  await output.result(
    { ...backup, deleted },
    [
      `Backup ${backup.name} from ${backup.node}: ${sizeText(backup)}, encrypted and verified`,
      `File: ${backup.path}`,
      `Keys: ${keysText(backup.keys)}`,
      ...deleted.map((name) => `Deleted backup ${name}`),
    ].join('\n'),
  );
  return 'ok';
}

/** `ichor etcd backup list` */
export async function backupList(invocation: Invocation): Promise<ExitName> {
  await using target = await openTarget(invocation, { bundle: true, readOnly: true });
  await checkTarget(invocation, target);
  const backups = await listBackups(target.store);
  const rows = backups.map((backup) => [backup.name, sizeText(backup), keysText(backup.keys), stateText(backup)]);
  const table = textTable([['NAME', 'SIZE', 'KEYS', 'STATE'], ...rows]);
  await invocation.output.result(
    { backups },
    rows.length > 0 ? table : 'No backups. Take one with "ichor etcd backup now".',
  );
  return 'ok';
}

function stateText({ missingKeys, fileFound, opens, path }: ListedBackup): string {
  if (missingKeys.length > 0) return `missing keys: ${keysText(missingKeys)}`;
  if (!fileFound) return `no file at ${path}`;
  return opens ? 'ok' : 'does not open with this cluster.id and cluster.secret';
}

/** `ichor etcd backup decrypt` */
export async function backupDecrypt(invocation: Invocation): Promise<ExitName> {
  const { argument = '', options, environment, output } = invocation;
  const named = text(options, 'to');
  if (named === undefined || named === '-') throw new CliError('usage', '--to must name a file');
  const to = resolve(environment.workingDirectory, named);
  await using target = await openTarget({ ...invocation, argument: undefined }, { bundle: true, readOnly: true });
  if (target.kind === 'directory') await refuseOwnFile(to, target.directory);
  const listed = (await readBackups(target.store)).find(({ name }) => name === argument);
  const from = listed?.path ?? resolve(environment.workingDirectory, argument);
  if (!existsSync(from)) throw listed ? movedBackup(listed) : unknownBackup(argument);

  const result = await decryptBackup(target.store, { from, to });

  const { patch, missingKeys } = result;
  const lines = [`Snapshot: ${to}`, ...(patch ? [`Control plane patch with its keys: ${patch}`] : [])];
  await output.result(result, [...lines, 'NOT encrypted: delete after the restore.'].join('\n'));
  if (missingKeys.length > 0) {
    const advice = 'Import a bundle export that was made while the backup was listed, and decrypt it with that.';
    throw new CliError(
      'refused',
      `objects in the snapshot need keys that are not here: ${keysText(missingKeys)}`,
      advice,
    );
  }
  if (patch === undefined)
    output.say(`warning: no valid record at ${from}.json, so the snapshot's encryption keys are not known`);
  return 'ok';
}

/** `ichor etcd backup delete` */
export async function backupDelete(invocation: Invocation): Promise<ExitName> {
  await using target = await openTarget({ ...invocation, argument: undefined }, { bundle: true });
  const { name } = await deleteBackup(target.store, invocation.argument ?? '');
  await invocation.output.result({ deleted: [name] }, `Deleted backup ${name}`);
  return 'ok';
}
