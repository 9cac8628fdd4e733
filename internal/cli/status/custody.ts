import { basename, dirname } from 'node:path';
import { shellQuote } from '../../../pkg/files/index.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import { isBundleBackupStale } from '../../operations/export/directory.ts';
import { mergeTargets } from '../../operations/handoff/merge.ts';
import { hasLeakOnRecord } from '../../operations/leak-on-record.ts';
import { currentKeysInGit } from '../../operations/stale/current-keys.ts';
import { hiddenRulesWarning } from '../../operations/stale/git-exposure.ts';
import { keysInGitLines } from '../../operations/tracked-advice.ts';
import { someNames } from '../../rotation/names.ts';
import { readBackups } from '../../store/backup-catalog.ts';
import { guardBackups } from '../../store/directory/git-backups.ts';
import { copyName } from '../../store/owner-steps.ts';
import type { UnexportedCopy } from '../../store/store.ts';
import type { Invocation } from '../command.ts';
import { commandFor, type OpenedTarget } from '../open-target.ts';
import { storeCommandFor } from '../rotate/suggest.ts';

/** Where a directory's keys are besides the bundle, as fields and as lines of the status. */
export async function custodyOf(
  invocation: Invocation,
  cluster: OpenedTarget,
  isOutdated: boolean,
): Promise<{ readonly value: object; readonly lines: readonly string[] }> {
  if (cluster.kind !== 'directory') return { value: {}, lines: await backupWarnings(cluster) };
  const copies = await cluster.store.kept.copies();
  const last = await cluster.store.kept.lastExport();
  const isStale = await isBundleBackupStale(cluster);
  // If the bundle has lost a copy's keys, the next step comes before any export.
  const isDue = copies.some(({ state }) => state !== 'other-keys') || (isStale && !(isOutdated && copies.length > 0));
  const exporting = storeCommandFor(invocation, cluster, 'cluster bundle-export');
  const texts: Record<UnexportedCopy['state'], string> = {
    current: 'keeps the new keys until you export them.',
    behind: `is older than the bundle, and may have other readers. To update it, run: ${commandFor(invocation, cluster, 'config apply')}`,
    'other-keys': `has keys that the bundle lacks.${isOutdated ? '' : ' If no node uses them, move it to your backups.'}`,
  };
  return {
    value: {
      ...(isStale && { bundleBackupStale: true }),
      ...(copies.length > 0 && { unexported: copies.map(({ path, encrypted }) => ({ path, encrypted })) }),
      ...(last && { lastExport: last.path }),
    },
    lines: [
      ...(last ? [`last export: ${last.path}`] : []),
      ...(isDue ? [`A rotation changed the bundle. To back it up, run: ${exporting}`] : []),
      ...copies.map((copy) => `${copyName(cluster.directory, copy)} ${texts[copy.state]}`),
      ...(await backupWarnings(cluster)),
      ...(await hiddenRulesWarning(cluster.directory)).map((warning) => `Warning: ${warning}`),
    ],
  };
}

/** Names the files with a current key that git tracks, may track or would add. Only the first fails the check, after a leak. */
export async function trackedKeyLines(
  { environment: { homeDirectory, workingDirectory, env, clock } }: Invocation,
  { kind, store, files, directory }: OpenedTarget,
  view: ClusterView,
  isOutdated: boolean,
): Promise<{ readonly warnings: readonly string[]; readonly failures: readonly string[] }> {
  // A TalosCluster has no folder in the owner's repository, so the current one stands for it.
  const isInProject = kind === 'controller' && workingDirectory !== homeDirectory;
  const found = await currentKeysInGit(store, {
    folders: isInProject ? [workingDirectory, directory] : [directory],
    files: [files.path('talosconfig'), files.path('kubeconfig'), ...(await mergeTargets(homeDirectory, env))],
    now: clock.now(),
    isOutdated,
  });
  const { tracked, others } = await keysInGitLines(store, found, directory);
  const isCertain = found.tracked.some(({ gitError }) => gitError === undefined);
  return isCertain && (await hasLeakOnRecord({ store, view, clock }))
    ? { warnings: others, failures: tracked }
    : { warnings: [...tracked, ...others], failures: [] };
}

/** Keeps the etcd backups on this host out of git, and warns of those that it tracks or can still stage. */
async function backupWarnings({ store, directory }: OpenedTarget): Promise<string[]> {
  // The list may be damaged, or closed to a user who may only read the status.
  const listed = (await readBackups(store).catch(() => [])).map(({ path }) => path);
  const { tracked, unignored, unknown } = await guardBackups(directory, listed);
  return [
    ...tracked.map(
      (path) =>
        `Warning: git tracks ${path}, an etcd backup that the bundle of its time opens. If that bundle leaks, so does every Secret in a pushed copy. To untrack it, run: git -C ${shellQuote(dirname(path))} rm --cached -- ${shellQuote(basename(path))}`,
    ),
    ...unignored.map(
      (path) =>
        `Warning: git does not ignore the etcd backup ${path}, and Ichor could not change that. Add it to the end of .gitignore, or move it out of the work tree.`,
    ),
    ...(unknown.length > 0
      ? [`Warning: git failed when asked, and may track these etcd backups: ${someNames(unknown)}.`]
      : []),
  ];
}
