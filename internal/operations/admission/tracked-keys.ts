import { realpath } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { encryptionOf, STATE_LIMITS } from '../../../pkg/bundle/index.ts';
import { isFilteredByGit, readLimited, shellQuote, trackedByGit } from '../../../pkg/files/index.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { DRAFT_UID } from '../../rotation/remedies/remedy.ts';
import { documentPath } from '../../store/files/document-files.ts';
import { credentialPath, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { readKnowledge, recordsFor } from '../../store/knowledge.ts';
import type { Facts } from './facts.ts';
import type { Refusal } from './move.ts';
import { byHand } from './steps.ts';

type Owner = Pick<Facts, 'store' | 'credentialDirectory'>;

/**
 * Refuses a new leak response whose secrets git would hold in plain text, which may be how the old ones leaked. One that
 * resumes a rotation record is never refused, because the nodes may use its secrets.
 */
export async function trackedKeysRefusal(
  facts: Owner,
  operation: TalosOperation,
  ahead: TalosOperation | undefined,
): Promise<Refusal | undefined> {
  if (!isLeakResponse(operation) || operation.metadata.uid !== DRAFT_UID) return undefined;
  const source = await trackedSource(operation);
  const files = await trackedDestinations(facts, operation);
  if (source === undefined && files.length === 0) return undefined;
  const { records } = await readKnowledge(facts.store);
  if (ahead === undefined && records.some(({ name }) => recordsFor(operation).includes(name))) return undefined;
  if (source !== undefined) {
    return {
      reason: 'SourceRefused',
      message: `git tracks ${source} in plain text, so its secrets may have leaked too`,
      first: [byHand('Use new keys: leave out --to, or generate a bundle that git has never held.')],
    };
  }
  const commands = [...Map.groupBy(files, (path) => dirname(path))].map(
    ([folder, paths]) =>
      `git -C ${shellQuote(folder)} rm --cached -- ${paths.map((path) => shellQuote(basename(path))).join(' ')}`,
  );
  // Until the removal is committed, git stash still saves the file, and restores it as a tracked one.
  const them = files.length === 1 ? 'it' : 'them';
  return {
    reason: 'BundleUnavailable',
    message: `git tracks ${files.join(', ')} in plain text, so the next commit would leak the new secrets`,
    first: [byHand(`Untrack ${them}, commit the removal, and then start again. Run: ${commands.join(' && ')}`)],
  };
}

/** What an ordinary rotation says in place of {@link trackedKeysRefusal}: its owner chose to track these files. */
export async function trackedKeysNotes(facts: Owner, operation: TalosOperation): Promise<Note[]> {
  if (isLeakResponse(operation)) return [];
  const source = await trackedSource(operation);
  const files = await trackedDestinations(facts, operation);
  return notes(
    'risk',
    ...files.map((path) => `Git tracks ${path} in plain text, so the next commit would hold the new keys.`),
    source !== undefined && `Git tracks ${source} in plain text, so whoever reads the repository has the new keys.`,
  );
}

async function trackedSource({ spec }: TalosOperation): Promise<string | undefined> {
  const path = spec.rotation?.to?.path;
  if (path === undefined) return undefined;
  // `FILE#NAME` selects one of the bundles in a file.
  return (await trackedInPlain([path, path.replace(/#[^#]*$/, '')]))[0];
}

async function trackedDestinations(
  { store, credentialDirectory }: Owner,
  operation: TalosOperation,
): Promise<string[]> {
  const targets = targetsOfOperation(operation);
  const { directory, kept } = store;
  const paths = [
    kept?.bundlePath,
    directory && targets.includes('etcd-encryption') && documentPath(directory, ENCRYPTION_PATCH_DOCUMENT),
    credentialDirectory && targets.includes('talos') && credentialPath(credentialDirectory, 'talosconfig'),
    credentialDirectory && targets.includes('kubernetes') && credentialPath(credentialDirectory, 'kubeconfig'),
  ];
  return trackedInPlain(paths.flatMap((path) => path || []));
}

/** Those of the files that exist, and that a commit would store unencrypted. */
export async function trackedInPlain(paths: readonly string[]): Promise<string[]> {
  const found = await Promise.all(paths.map(isTrackedInPlain));
  return paths.filter((_, index) => found[index]);
}

async function isTrackedInPlain(given: string): Promise<boolean> {
  const path = await realpath(given).catch(() => undefined);
  if (path === undefined) return false;
  const [folder, name] = [dirname(path), basename(path)];
  if ((await trackedByGit(folder, [name])).length === 0 || (await isFilteredByGit(folder, name))) return false;
  return encryptionOf(await readLimited(path, STATE_LIMITS.bytes), path) === undefined;
}
