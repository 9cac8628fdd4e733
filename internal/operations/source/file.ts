// The file that `--to` names or that was piped into it, if it holds a key in plain text.
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { type SecretsBundle, STATE_LIMITS } from '../../../pkg/bundle/index.ts';
import { gitPattern, readLimited } from '../../../pkg/files/index.ts';
import { decodeLossy } from '../../../pkg/yaml/index.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import { gapsIn, keysIn } from '../../store/directory/tracked-keys.ts';
import { gapsClause, type TrackedFile } from '../../store/directory/tracked-text.ts';
import { type ClusterStore, keepOutOfGit } from '../../store/index.ts';
import { type KeysInGit, keysInGit } from '../stale/keys-in-git.ts';
import { bundleMatcher, type Matcher } from '../stale/secrets-matcher.ts';

type Store = Pick<ClusterStore, 'directory' | 'readBundle'>;

/** The path of the `--to` file. `FILE#NAME` selects one of the bundles in a file, unless a file has that whole name. */
export function sourceFileOf({ rotation }: OperationSpec): string | undefined {
  const path = rotation?.to?.path;
  return path === undefined || existsSync(path) ? path : path.replace(/#[^#]*$/, '');
}

/** The `--to` file, if git tracks it with a plain key. Ichor writes nothing to it, so a git that fails does not count. */
export async function trackedSource(
  store: Store,
  spec: OperationSpec,
  source?: SecretsBundle,
): Promise<TrackedFile | undefined> {
  return (await sourceInGit(store, spec, source)).tracked.find(({ gitError }) => gitError === undefined);
}

/**
 * Makes git ignore the `--to` file if it would store one of its keys in plain text. Never fails, because the owner's
 * rules may overrule Ichor's. The summary and the status then name the file.
 */
export async function ignoreSource(store: Store, spec: OperationSpec, source?: SecretsBundle): Promise<void> {
  const { tracked, unignored } = await sourceInGit(store, spec, source);
  for (const { path } of [...unignored, ...tracked.filter(({ gitError }) => gitError !== undefined)])
    await keepOutOfGit(dirname(path), { ignore: [gitPattern(basename(path))], plain: [] }).catch(() => undefined);
}

/** What the plan says of a `--to` file with a plain key. */
export async function sourceFileNotes(store: Store, spec: OperationSpec, source?: SecretsBundle): Promise<Note[]> {
  const file = await plainSource(spec, source);
  if (file === undefined && sourceFileOf(spec) !== undefined) return [];
  const { unignored } = await sourceInGit(store, spec, source);
  return notes(
    'risk',
    file?.gaps !== undefined && `${file.path} has keys in plain text, because its ${gapsClause(file.gaps)}.`,
    ...unignored.map(
      ({ path }) =>
        `Git does not ignore ${file?.path ?? printable(path, Number.POSITIVE_INFINITY)}, which has the new keys in plain text. Ichor adds a rule for it before the first change.`,
    ),
  );
}

/** The `--to` file, if one of the new keys can be read in it. */
export async function plainSource(spec: OperationSpec, source?: SecretsBundle): Promise<TrackedFile | undefined> {
  const path = sourceFileOf(spec);
  // A read of a named pipe would wait.
  if (path === undefined || !(await stat(path).catch(() => undefined))?.isFile()) return undefined;
  const text = await readLimited(path, STATE_LIMITS.bytes).then(decodeLossy, () => '');
  return matcherFor(source)(text) ? { path, gaps: gapsIn(text, path) } : undefined;
}

async function sourceInGit(store: Store, spec: OperationSpec, source: SecretsBundle | undefined): Promise<KeysInGit> {
  const path = sourceFileOf(spec);
  if (path !== undefined || source === undefined || store.directory === undefined)
    return keysInGit({ files: path === undefined ? [] : [path] }, matcherFor(source));
  // A pipe does not name its file, so any file in the work tree that has one of the new keys stands for it.
  const current = await store.readBundle();
  return keysInGit({ folders: [store.directory, dirname(current.path)] }, bundleMatcher(source, current.bundle));
}

/** The status considers a rotation without opening its bundle, so any key counts then. */
function matcherFor(source: SecretsBundle | undefined): Matcher {
  return source ? bundleMatcher(source) : (text) => keysIn(Buffer.from(text)).length > 0;
}
