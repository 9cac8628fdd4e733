import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { trackingOf, visibleToGit } from '../../../pkg/files/index.ts';
import { recordsWarning } from '../../operations/stale/git-exposure.ts';
import {
  COPIES_ELSEWHERE,
  type Rotation,
  staleAnnotations,
  staleCopiesOf,
} from '../../operations/stale/stale-copies.ts';
import { trackedInPlain } from '../../store/directory/tracked-keys.ts';
import { documentPath } from '../../store/files/document-files.ts';
import { bundleNames, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import type { OpenCluster } from '../open-cluster.ts';
import type { OpenedTarget, Suggesting } from '../open-target.ts';
import { storeCommandFor } from './suggest.ts';

type Part = 'plan' | 'summary';

interface StaleCopies {
  readonly staleCopies: readonly object[];
  /** A warning for each copy that Ichor has found (`plan`), or a step for each (`summary`). */
  readonly lines: readonly string[];
  /** Annotations that record the stale files on the operation, so that its summary names the same ones as its plan. */
  readonly annotations: Readonly<Record<string, string>>;
}

/** The copies of the secrets that the rotation does not update. */
export async function staleCopiesFor(
  part: Part,
  invocation: Suggesting,
  target: OpenedTarget,
  rotation?: Rotation,
): Promise<StaleCopies> {
  const isLocal = target.kind === 'directory';
  const local = isLocal ? await staleCopiesOf(target.store, rotation) : [];
  const staleCopies = [...local, COPIES_ELSEWHERE].map(({ what, refresh, export: file }) => ({
    what,
    refresh,
    command: file && storeCommandFor(invocation, target, `cluster bundle-export --format ${file.format}`),
  }));
  const warnings = isLocal ? [...(await unusedBundles(target, part)), ...(await gitWarnings(target, part))] : [];
  const label = part === 'plan' ? 'Will be stale' : 'Now stale';
  const lines = [
    ...warnings,
    ...(isLocal && rotation?.metadata ? await recordsWarning(target.directory, rotation.metadata) : []),
    ...(part === 'plan' ? [] : local.flatMap(({ step }) => step ?? [])),
    ...local.flatMap(({ what, refresh, step }, at) =>
      step
        ? []
        : [`${labelled(label, what, target.directory)}.`, refresh, staleCopies[at]?.command ?? []].flat().join(' '),
    ),
  ];
  return { staleCopies, lines, annotations: staleAnnotations(local) };
}

/** Names a copy after its label. If all the files are in the cluster directory, it prints that path only once. */
function labelled(label: string, what: string, directory: string): string {
  const isInside = what.split(', ').every((file) => file.startsWith(`${directory}/`));
  return isInside ? `${label} in ${directory}: ${what.replaceAll(`${directory}/`, '')}` : `${label}: ${what}`;
}

/**
 * Warns about other bundle files in the directory, which Ichor does not update. For example, a decrypted `secrets.yaml`
 * that was left beside a SOPS bundle takes precedence over it.
 */
async function unusedBundles({ directory, store }: OpenCluster, part: Part): Promise<string[]> {
  const used = relative(directory, (await store.readBundle()).path);
  const advice =
    part === 'plan'
      ? `If that is your source of truth, stop and move ${used} out of the directory.`
      : `If that is your source of truth, update it from ${used} before you generate any config from it.`;
  return bundleNames(directory)
    .filter((name) => name !== used && existsSync(join(directory, name)))
    .map((name) => `Ichor keeps the new keys in ${used}, not in ${name}. ${advice}`);
}

/**
 * Warns if git tracks the bundle but ignores the encryption patch. The summary also repeats the plan's notes on tracked
 * files with plain keys.
 */
async function gitWarnings({ directory, store, files }: OpenCluster, part: Part): Promise<string[]> {
  const { path } = await store.readBundle();
  const tracked =
    part === 'plan' ? [] : await trackedInPlain([path, files.path('talosconfig'), files.path('kubeconfig')]);
  const patch = relative(directory, documentPath(directory, ENCRYPTION_PATCH_DOCUMENT));
  const isIgnored = existsSync(join(directory, patch)) && (await visibleToGit(directory, [patch])).length === 0;
  const needsPatch = isIgnored && (await trackingOf(path)) === true;
  return [
    ...tracked.flatMap(({ path: each, gitError, gaps }) => {
      if (gitError !== undefined) return [];
      const name = relative(directory, each);
      return gaps === undefined
        ? `Git tracks ${name}, which holds plain keys. Untrack or encrypt it before you commit.`
        : `Git tracks ${name}, whose SOPS rule leaves ${gaps.fields.join(', ')} unencrypted.`;
    }),
    ...(needsPatch
      ? [`Git tracks the bundle but ignores ${patch}, which configs generated from that bundle need.`]
      : []),
  ];
}
