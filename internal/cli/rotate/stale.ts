import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { trackingOf, visibleToGit } from '../../../pkg/files/index.ts';
import { plainSource } from '../../operations/source/file.ts';
import { currentKeysInGit } from '../../operations/stale/current-keys.ts';
import { recordsWarning } from '../../operations/stale/git-exposure.ts';
import {
  COPIES_ELSEWHERE,
  type Rotation,
  staleAnnotations,
  staleCopiesOf,
} from '../../operations/stale/stale-copies.ts';
import { keysInGitLines } from '../../operations/tracked-advice.ts';
import { documentPath } from '../../store/files/document-files.ts';
import { bundleNames, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import type { Invocation } from '../command.ts';
import type { OpenCluster } from '../open-cluster.ts';
import type { OpenedTarget } from '../open-target.ts';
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
  invocation: Invocation,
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
  const warnings = isLocal ? [...(await unusedBundles(target, part)), ...(await patchWarning(target))] : [];
  const label = part === 'plan' ? 'Will be stale' : 'Now stale';
  const lines = [
    ...(part === 'plan' ? [] : await plainKeySteps(invocation, target, rotation)),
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

/** Warns if git tracks the bundle but ignores the encryption patch. */
async function patchWarning({ directory, store }: OpenCluster): Promise<string[]> {
  const patch = relative(directory, documentPath(directory, ENCRYPTION_PATCH_DOCUMENT));
  const isIgnored = existsSync(join(directory, patch)) && (await visibleToGit(directory, [patch])).length === 0;
  return isIgnored && (await trackingOf((await store.readBundle()).path)) === true
    ? [`Git tracks the bundle but ignores ${patch}, which configs generated from that bundle need.`]
    : [];
}

/** The files that have the new keys in plain text: those that a commit would publish, and the `--to` file. */
async function plainKeySteps(
  { environment: { clock } }: Invocation,
  { directory, store }: OpenedTarget,
  rotation: Rotation | undefined,
): Promise<string[]> {
  // A user who may not read the controller's bundle still gets a summary.
  const bundle = (await store.readBundle().catch(() => undefined))?.bundle;
  if (bundle === undefined) return [];
  const found = await currentKeysInGit(store, { folders: [directory], now: clock.now() });
  // The plan has said if there is too much to search, and has been refused if git's failure mattered.
  const certain = { ...found, tracked: found.tracked.filter(({ gitError }) => gitError === undefined), incomplete: [] };
  const { tracked, others } = await keysInGitLines(store, certain, directory);
  const source = rotation && (await plainSource(rotation.spec, bundle));
  return [
    ...[...tracked, ...others].map((line) => line.replace(/^git/, 'Git')),
    ...(source
      ? [
          `${source.path} has the new keys in plain text. Unless a tool or a further rotation needs it, delete it once you have backed up the bundle.`,
        ]
      : []),
  ];
}
