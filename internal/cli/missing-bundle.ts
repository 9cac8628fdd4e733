import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { shellQuote } from '../../pkg/files/index.ts';
import { isRegistered, readRegistration } from '../operations/registration.ts';
import { findBundle, type StoreError } from '../store/index.ts';
import { CliError, explainError } from './cli-error.ts';

/** The command's directory does not exist, or holds no bundle. */
export class MissingBundleError extends CliError {}

const SHOWN_FOLDERS = 10;

/** Adds the cluster directories inside `directory` to the error, or those beside it if it does not exist. */
export async function withNearbyFolders(
  error: StoreError,
  directory: string,
  workingDirectory: string,
): Promise<MissingBundleError> {
  const parent = existsSync(directory) ? directory : dirname(directory);
  const entries = await readdir(parent, { withFileTypes: true }).catch(() => []);
  const names = entries.filter((each) => each.isDirectory() && !/\p{C}/u.test(each.name)).map(({ name }) => name);
  const found: string[] = [];
  for (const name of names.sort()) {
    const options = await optionsFor(join(parent, name), workingDirectory).catch(() => undefined);
    if (options !== undefined) found.push(`  ${options.map(shellQuote).join(' ')}`);
  }
  const more = found.length > SHOWN_FOLDERS ? [`  and ${found.length - SHOWN_FOLDERS} more`] : [];
  const lines = [`To select a cluster in a subfolder of ${parent}, use:`, ...found.slice(0, SHOWN_FOLDERS), ...more];
  const advice = found.length > 0 ? lines.join('\n') : explainError(error).advice;
  return new MissingBundleError('directory', error.message, advice, error);
}

/** The options that select a folder's cluster. `--dir` would select the outdated bundle of a registered one. */
async function optionsFor(folder: string, workingDirectory: string): Promise<string[] | undefined> {
  if (isRegistered(folder)) {
    const { context, namespace, name } = await readRegistration(folder);
    return ['--context', context, '-n', namespace, '--cluster', name];
  }
  const path = relative(workingDirectory, folder) || '.';
  return findBundle(folder) === undefined ? undefined : ['--dir', path.startsWith('..') ? folder : path];
}
