import { existsSync, globSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { STATE_LIMITS, writeRotationRecord } from '../../../pkg/bundle/index.ts';
import { gitPattern, readLimited, stagedInGit, storedByGit, trackedBelow } from '../../../pkg/files/index.ts';
import { decodeLossy } from '../../../pkg/yaml/index.ts';
import { EXPORT_PATTERN, ID_PATTERN } from '../../store/directory/git-guard.ts';
import { keysIn, showsKey } from '../../store/directory/tracked-keys.ts';
import { RECORD_DOCUMENTS } from '../../store/documents.ts';
import { isUnexportedCopy } from '../../store/files/layout.ts';
import { type ClusterStore, currentCas, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { adminsOf, readEntries } from '../handoff/kubeconfig-entries.ts';
import { adminContextOf } from '../handoff/talosconfig-text.ts';

/** The names, at any depth of a cluster directory, under which Ichor writes keys. */
const OWN_NAMES: readonly string[] = [
  '*rotation.yaml',
  `secrets.previous-${ID_PATTERN}.yaml`,
  `*.kept-${ID_PATTERN}`,
  'documents/*.yaml',
  EXPORT_PATTERN,
];

/** The suffixes of a credential file and its copies. */
const GENERATIONS: readonly string[] = ['', '.new', '.old', `.backup-${ID_PATTERN}`];

/**
 * The files that Ichor writes in which git has a current key unencrypted, or would have with the next commit. If
 * git fails, each of them that exists counts as tracked.
 *
 * @param credentials the talosconfigs and kubeconfigs that Ichor writes or merges into
 */
export async function trackedCurrentKeys(
  store: ClusterStore,
  credentials: readonly string[],
  isOutdated: boolean,
): Promise<string[]> {
  const { directory, kept } = store;
  const named = [...credentials, kept?.bundlePath, (await kept?.lastExport())?.path].flatMap((path) => path ?? []);
  const found = await Promise.all([
    directory === undefined ? [] : trackedAs(directory, OWN_NAMES),
    ...named.map((path) =>
      trackedAs(
        dirname(path),
        GENERATIONS.map((suffix) => gitPattern(basename(path)) + suffix),
        basename(path),
      ),
    ),
  ]);
  const paths = [...new Set(found.flat())];
  if (paths.length === 0) return [];
  const isCurrent = await currentKeyTest(store);
  const exposing: string[] = [];
  for (const path of paths) {
    // A spare copy has the current keys even if the bundle has lost them.
    const isCopy = isUnexportedCopy(basename(path));
    const shows = (bytes: Uint8Array): boolean => (isCopy ? keysIn(bytes).length > 0 : !isOutdated && isCurrent(bytes));
    if ((await inGit(path)).some(shows)) exposing.push(path);
  }
  return exposing;
}

async function trackedAs(folder: string, patterns: readonly string[], ...literal: string[]): Promise<string[]> {
  const real = await realpath(folder).catch(() => undefined);
  if (real === undefined) return [];
  const tracked = await trackedBelow(real, patterns);
  // Node's globs have no escapes, so they miss a name with a special character.
  const names = Array.isArray(tracked)
    ? tracked
    : [...globSync([...patterns], { cwd: real }), ...literal.filter((name) => existsSync(join(real, name)))];
  return names.map((name) => join(real, name));
}

/** What git has of a file, and what it would store next. */
async function inGit(path: string): Promise<Uint8Array[]> {
  const [folder, name] = [dirname(path), basename(path)];
  const bytes = await readLimited(path, STATE_LIMITS.bytes).catch(() => undefined);
  const versions = [await stagedInGit(folder, name), bytes && (await storedByGit(folder, name, bytes))];
  return versions.filter((each) => each !== undefined);
}

/** Returns a test for whether content shows a secret of the store, or the key of an administrator of its CAs. */
async function currentKeyTest(store: ClusterStore): Promise<(bytes: Uint8Array) => boolean> {
  const state = await store.readState();
  // The status reports a damaged file by itself.
  const documents = [ENCRYPTION_PATCH_DOCUMENT, ...RECORD_DOCUMENTS].map((name) =>
    store.readDocument(name).catch(() => undefined),
  );
  const texts = [state.record && writeRotationRecord(state.record), ...(await Promise.all(documents))];
  const keys = [(await store.readBundle()).expose(), ...texts.map((text) => Buffer.from(text ?? ''))].flatMap(keysIn);
  const knownCas = currentCas(state);
  const readers = [
    (text: string): unknown => adminContextOf({ text, path: 'talosconfig', knownCas })?.credentials,
    (text: string): unknown => adminsOf(readEntries(text, 'kubeconfig'), knownCas)[0],
  ];
  const finds = (read: (text: string) => unknown, bytes: Uint8Array): boolean => {
    try {
      return read(decodeLossy(bytes)) !== undefined;
    } catch {
      // The content is encrypted, or of another kind.
      return false;
    }
  };
  return (bytes) => showsKey(bytes, keys) || (keysIn(bytes).length > 0 && readers.some((read) => finds(read, bytes)));
}
