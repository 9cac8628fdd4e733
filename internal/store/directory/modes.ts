import { join } from 'node:path';
import { encryptionOf } from '../../../pkg/bundle/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { fromFileSystem, missingBundle, StoreError } from '../error.ts';
import { isEncrypted as isEncryptedFile } from '../files/document-files.ts';
import type { FileFacts, StoreFileSystem } from '../files/file-system.ts';
import { BUNDLE_NAMES, bundleNames, credentialPath, isOwnFile, isStoreName, topfBundleName } from '../files/layout.ts';
import { copyPaths } from '../files/unexported-files.ts';
import { encryptedBundleAdvice } from './encrypted-bundle.ts';
import { formerBundleName } from './git-guard.ts';
import { readLastExport } from './last-export.ts';

/** The directory to inspect, and the user who must own its files. */
export interface ModeOptions {
  readonly directory: string;
  /** The current user's ID; `undefined` on a system without user IDs. */
  readonly uid: number | undefined;
  /** Whether to accept a directory without a bundle, if a spare copy or the last export may restore it. */
  readonly mayLackBundle?: boolean | undefined;
}

/** What opening a cluster directory found. */
export interface Inspection {
  readonly bundleName: string;
  readonly isEncrypted: boolean;
  /** Modes that were corrected or that the user should correct, one sentence each. */
  readonly repairs: readonly string[];
}

/**
 * Finds the bundle and checks owners and modes. Ichor's own files are reset to 0600. The directory, the bundle and the
 * credentials are the user's, so a loose mode on them is only reported.
 *
 * Refused: entries of another user, who could swap them, and symbolic links, because an atomic write would replace the
 * link and leave its target out of date.
 */
export async function inspectDirectory(files: StoreFileSystem, options: ModeOptions): Promise<Inspection> {
  const { directory } = options;
  const facts = await look(files, directory);
  if (facts === undefined)
    throw new StoreError('missing', directory, 'no such directory. Create it with ichor cluster import');
  if (facts.kind !== 'directory')
    throw new StoreError('foreign', directory, 'is not a directory (symbolic links are not followed)');
  const { bundleName, wasEncrypted } = await bundleIn(files, options);
  await checkOwner(files, options, directory, 0);
  const credentials = [credentialPath(directory, 'talosconfig'), credentialPath(directory, 'kubeconfig')];
  for (const path of credentials) await checkOwner(files, options, path, 0);
  const repairs: string[] = [];
  for (const name of (await files.list(directory)).filter(isStoreName).sort()) {
    if (BUNDLE_NAMES.includes(name) && name !== bundleName) continue;
    // A user's repository may have an archive/ of its own, and Ichor reads nothing from there.
    await checkOwner(files, options, join(directory, name), name === 'archive' ? 0 : 1);
    if (isOwnFile(name)) repairs.push(...(await tighten(files, join(directory, name))));
  }
  const bundle = join(directory, bundleName);
  await checkOwner(files, options, bundle, 0);
  const isEncrypted =
    wasEncrypted ?? encryptionOf((await files.read(bundle)) ?? new Uint8Array(), bundle) !== undefined;
  if ((facts.mode & 0o002) !== 0) repairs.push(`every user can write to ${directory}. Use a private directory`);
  // Other users reach a file only through a directory that they may enter.
  const readable = (facts.mode & 0o011) << 2;
  for (const path of isEncrypted ? credentials : [bundle, ...credentials]) {
    if ((((await look(files, path))?.mode ?? 0) & readable) === 0) continue;
    repairs.push(`other users can read the private keys in ${path}. To fix it, run: chmod 600 ${shellQuote(path)}`);
  }
  return { bundleName, isEncrypted, repairs };
}

/** `wasEncrypted` is set only for a bundle that is missing. */
async function bundleIn(
  files: StoreFileSystem,
  { directory, mayLackBundle }: ModeOptions,
): Promise<{ readonly bundleName: string; readonly wasEncrypted?: boolean }> {
  for (const bundleName of bundleNames(directory))
    if ((await look(files, join(directory, bundleName))) !== undefined) return { bundleName };
  const [copy, ...others] = await copyPaths({ files, directory });
  const last = await readLastExport({ files, directory });
  const former = (copy ?? last) && (await formerBundleName(directory, bundleNames(directory)));
  const bundleName = former ?? topfBundleName(directory) ?? 'secrets.yaml';
  if (mayLackBundle && copy !== undefined)
    return { bundleName, wasEncrypted: isEncryptedFile((await files.read(copy)) ?? new Uint8Array(), copy) };
  if (mayLackBundle && last !== undefined) return { bundleName, wasEncrypted: last.kind !== 'plain' };
  const paths = copy === undefined ? last?.path : [copy, ...others].join(' and ');
  const kept =
    paths &&
    `The keys of a rotation are in ${paths}. If no control plane answers, copy that file to the bundle's place`;
  const encrypted = copy === undefined ? await encryptedBundleAdvice(files, directory) : undefined;
  throw missingBundle(join(directory, bundleName), encrypted ?? kept);
}

async function checkOwner(files: StoreFileSystem, options: ModeOptions, path: string, levels: number): Promise<void> {
  const facts = await look(files, path);
  if (facts === undefined) return;
  if (facts.kind === 'other')
    throw new StoreError('foreign', path, 'is a symbolic link or a special file; put the file itself here');
  if (options.uid !== undefined && facts.uid !== options.uid) {
    throw new StoreError(
      'foreign',
      path,
      `belongs to user ${facts.uid}, but Ichor runs as user ${options.uid}. Run it as that user, or change the owner`,
    );
  }
  if (facts.kind !== 'directory' || levels === 0) return;
  for (const name of await files.list(path)) await checkOwner(files, options, join(path, name), levels - 1);
}

async function look(files: StoreFileSystem, path: string): Promise<FileFacts | undefined> {
  try {
    return await files.facts(path);
  } catch (cause) {
    throw fromFileSystem(cause, path, { doing: 'access it', outcome: 'not-done' });
  }
}

async function tighten(files: StoreFileSystem, path: string): Promise<string[]> {
  const facts = await look(files, path);
  if (facts?.kind !== 'file' || (facts.mode & 0o077) === 0) return [];
  try {
    await files.chmod(path, 0o600);
  } catch (cause) {
    throw fromFileSystem(cause, path, { doing: 'change its mode to 0600', outcome: 'not-done' });
  }
  return [`changed the mode of ${path} from 0${facts.mode.toString(8)} to 0600`];
}
