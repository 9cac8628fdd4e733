import { basename, dirname, relative, sep } from 'node:path';
import { adviceText } from '../../../api/v1alpha1/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import { isBundleBackupStale } from '../../operations/export/directory.ts';
import { mergeTargets } from '../../operations/handoff/merge.ts';
import { hasLeakOnRecord } from '../../operations/leak-on-record.ts';
import { hiddenRulesWarning } from '../../operations/stale/git-exposure.ts';
import { trackedCurrentKeys } from '../../operations/status/tracked-keys.ts';
import { waysOutOfGit } from '../../operations/tracked-advice.ts';
import { fix } from '../../rotation/remedies/remedy.ts';
import { readBackups } from '../../store/backup-catalog.ts';
import { guardBackups } from '../../store/directory/git-backups.ts';
import { ifTracked, trackedInPlain } from '../../store/directory/tracked-keys.ts';
import { trackedProblem } from '../../store/directory/tracked-text.ts';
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

/** Says so if git tracks a current key in plain text, or cannot tell. Only the first fails the check, after a leak. */
export async function trackedKeyLines(
  { environment: { homeDirectory, env, clock } }: Invocation,
  { store, files, directory }: OpenedTarget,
  view: ClusterView,
  isOutdated: boolean,
): Promise<{ readonly warnings: readonly string[]; readonly failures: readonly string[] }> {
  const credentials = [
    files.path('talosconfig'),
    files.path('kubeconfig'),
    ...(await mergeTargets(homeDirectory, env)),
  ];
  const paths = await trackedCurrentKeys(store, credentials, isOutdated);
  if (paths.length === 0) return { warnings: [], failures: [] };
  const nameOf = (path: string): string => (path.startsWith(directory + sep) ? relative(directory, path) : path);
  const inPlain = await trackedInPlain(paths);
  // Git's index may have a key that the file itself no longer has.
  const tracked = await Promise.all(
    paths.map(async (path) => inPlain.find((each) => each.path === path) ?? (await ifTracked(path)) ?? { path }),
  );
  const plain = tracked.filter(({ gaps, gitError }) => gaps === undefined && gitError === undefined);
  const others = tracked.filter((file) => !plain.includes(file));
  const names = plain.map(({ path }) => nameOf(path)).join(', ');
  const problem = [
    ...(plain.length > 0 ? [`git tracks ${names} with current keys in plain text`] : []),
    ...(others.length > 0 ? [trackedProblem(others, nameOf)] : []),
  ].join(', and ');
  const ways = await waysOutOfGit(store, tracked, 'check whether an earlier commit has these keys');
  const lines = [`${problem}. ${adviceText({ reason: 'BundleUnavailable', remedies: ways.map((way) => fix(way)) })}`];
  const isCertain = tracked.some(({ gitError }) => gitError === undefined);
  return isCertain && (await hasLeakOnRecord({ store, view, clock }))
    ? { warnings: [], failures: lines }
    : { warnings: lines, failures: [] };
}

/** Keeps the etcd backups on this host out of git, and warns of those that it tracks or can still stage. */
async function backupWarnings({ store, directory }: OpenedTarget): Promise<string[]> {
  // The list may be damaged, or closed to a user who may only read the status.
  const listed = (await readBackups(store).catch(() => [])).map(({ path }) => path);
  const { tracked, unignored } = await guardBackups(directory, listed);
  return [
    ...tracked.map(
      (path) =>
        `Warning: git tracks ${path}, an etcd backup that the bundle of its time opens. If that bundle leaks, so does every Secret in a pushed copy. To untrack it, run: git -C ${shellQuote(dirname(path))} rm --cached -- ${shellQuote(basename(path))}`,
    ),
    ...unignored.map(
      (path) =>
        `Warning: git does not ignore the etcd backup ${path}, and Ichor could not change that. Add it to the end of .gitignore, or move it out of the work tree.`,
    ),
  ];
}
