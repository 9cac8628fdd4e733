import { type Note, notes } from '../../rotation/notes.ts';
import type { Plan } from '../../rotation/plan.ts';

/** Ichor does not suggest a new backup if the last one is younger than this. */
const FRESH_MS = 3_600_000;

/** Whether the last backup, from this time in ISO 8601, is recent enough to rotate with. */
export function isFreshBackup(takenAt: string | null, now: number): boolean {
  return takenAt !== null && now - Date.parse(takenAt) < FRESH_MS;
}

/**
 * Warns if the cluster has one control plane and no recent etcd backup. Only a backup can then recover from a lost disk
 * or a failed reboot.
 */
export function backupNote({ nodes }: Pick<Plan, 'nodes'>, lastBackupAt: string | null, now: number): Note[] {
  const [only, ...others] = nodes.filter(({ role }) => role === 'controlplane');
  if (only === undefined || others.length > 0 || isFreshBackup(lastBackupAt, now)) return [];
  return notes(
    'risk',
    `Back up etcd first. ${only.name} is the only control plane, and if it is lost, only a backup restores the cluster.`,
  );
}
