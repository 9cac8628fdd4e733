import { resolve } from 'node:path';
import { extractBundle, STATE_LIMITS } from '../../pkg/bundle/index.ts';
import { readLimited, readProblem } from '../../pkg/files/index.ts';
import { CliError } from './cli-error.ts';
import type { Invocation } from './command.ts';
import { credentialsOf, passphraseFor } from './open-cluster.ts';

/** A file or a pipe that holds a bundle in some form. */
export interface BundleInput {
  readonly bytes: Uint8Array;
  /** The input's name in messages. */
  readonly path: string;
  /** The absolute path of the file. Absent for standard input. */
  readonly file: string | undefined;
}

/** Reads the file that `option` names, or standard input for `-`. Errors: `directory`. */
export async function readBundleInput({ environment }: Invocation, option: string, name: string): Promise<BundleInput> {
  const file = name === '-' || name === '/dev/stdin' ? undefined : resolve(environment.workingDirectory, name);
  const path = file ?? 'standard input';
  const bytes = await readLimited(file ?? environment.stdin(), STATE_LIMITS.bytes).catch((cause: unknown) => {
    throw new CliError('directory', `${path} ${readProblem(cause)}`, `Check ${option}.`, cause);
  });
  if (file === undefined && bytes.length === 0) {
    throw new CliError('directory', 'standard input is empty', 'Check the command before the pipe.');
  }
  return { bytes, path, file };
}

/** Extracts the bundle from a file or a pipe, and prompts for a passphrase if decrypting it requires one. */
export async function openBundleInput(
  invocation: Invocation,
  { bytes, path }: BundleInput,
  selection: Omit<Parameters<typeof extractBundle>[1], 'path'>,
): ReturnType<typeof extractBundle> {
  const how = { path, ...selection, ...(await credentialsOf(invocation)) };
  const first = extractBundle(bytes, how);
  const passphrase = await passphraseFor(() => first, invocation.environment);
  return passphrase === undefined ? first : extractBundle(bytes, { ...how, passphrase });
}
