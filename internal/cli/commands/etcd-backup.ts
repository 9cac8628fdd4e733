import {
  ACCESS_OPTIONS,
  BUNDLE_OPTIONS,
  type Command,
  OUTPUT_OPTION,
  RECIPIENT_OPTION,
  TARGET_OPTIONS,
} from '../command.ts';

const COMMON = [...TARGET_OPTIONS, ...BUNDLE_OPTIONS, OUTPUT_OPTION];
const CLUSTER = { name: '[NAME]', summary: 'name of the cluster' };

/** `ichor etcd backup` */
export const BACKUP_COMMANDS: readonly Command[] = [
  {
    path: ['etcd', 'backup', 'now'],
    summary: 'take an encrypted etcd snapshot',
    details: 'Ichor keeps the encryption keys of a backup for as long as it is listed.',
    argument: CLUSTER,
    options: [
      {
        flags: '--backup-dir <directory>',
        summary: 'where to write it (default: backups in the cluster or credentials directory)',
        completes: 'directory',
      },
      { flags: '--keep <count>', summary: 'afterwards, delete all but this many of the newest backups' },
      RECIPIENT_OPTION,
      ...ACCESS_OPTIONS,
      ...COMMON,
    ],
    run: async (invocation) => (await import('../backup/backup.ts')).backupNow(invocation),
  },
  {
    path: ['etcd', 'backup', 'list'],
    summary: 'list the backups and the keys that they need',
    argument: CLUSTER,
    options: COMMON,
    run: async (invocation) => (await import('../backup/backup.ts')).backupList(invocation),
  },
  {
    path: ['etcd', 'backup', 'decrypt'],
    summary: 'write a plain snapshot, and the config patch that restores its keys',
    details: `For a plain snapshot, such as one from talosctl, this only finds its keys and writes
the patch. The Talos cluster does not need to be running.`,
    argument: { name: '<BACKUP>', summary: 'name of a listed backup, or path of a backup file or plain snapshot' },
    options: [
      { flags: '--to <file>', summary: 'the snapshot to write (required for a backup)', completes: 'file' },
      ...COMMON,
    ],
    run: async (invocation) => (await import('../backup/backup.ts')).backupDecrypt(invocation),
  },
  {
    path: ['etcd', 'backup', 'delete'],
    summary: 'delete a backup',
    argument: { name: '<BACKUP>', summary: 'name of a listed backup' },
    options: [RECIPIENT_OPTION, ...COMMON],
    run: async (invocation) => (await import('../backup/backup.ts')).backupDelete(invocation),
  },
];
