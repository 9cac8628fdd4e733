import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { type BundleCredentials, type BundleDocument, BundleError } from '../../pkg/bundle/index.ts';
import { readLimited, readProblem } from '../../pkg/files/index.ts';
import { Secret } from '../../pkg/pki/index.ts';
import { defaultTalosconfigPath } from '../../pkg/talos/index.ts';
import { decodeText, YAML_LIMITS } from '../../pkg/yaml/index.ts';
import { type CredentialFiles, credentialFiles } from '../operations/handoff/credential-files.ts';
import { isRegistered, registeredWarning } from '../operations/registration.ts';
import { ALL_RECIPIENTS, commandLine } from '../store/command-line.ts';
import { dropSavedTalosconfigs } from '../store/directory/talosconfig-copies.ts';
import {
  createProcesses,
  credentialPath,
  type EmbeddedStore,
  findBundle,
  type LockOwner,
  StoreError,
} from '../store/index.ts';
import { accessOf, defaultKubeconfigsOf } from './access.ts';
import { CliError, explainError } from './cli-error.ts';
import { flag, type Invocation, list, text } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { MissingBundleError, withNearbyFolders } from './missing-bundle.ts';
import { restoreAdvice, warnIfOutdated } from './outdated-bundle.ts';
import { printLine } from './output.ts';

/** A cluster directory that was opened for one command. */
export interface OpenCluster extends AsyncDisposable {
  readonly kind: 'directory';
  readonly directory: string;
  readonly store: EmbeddedStore;
  /** The user's talosconfig and kubeconfig for this cluster. */
  readonly files: CredentialFiles;
  /** The value of `--recipient` for a suggested command, if the bundle needs one. */
  readonly recipients?: string | undefined;
}

/** How a cluster directory is opened. */
export interface OpenOptions {
  /** The reason for taking the lock, which other processes display. If absent, no lock is taken. */
  readonly purpose?: string;
  /** Whether the command needs the bundle. If so, it prompts for the passphrase of an encrypted one. */
  readonly bundle: boolean;
  /** Whether the command can restore the bundle, and so starts even with one that does not open. */
  readonly restores?: boolean;
  /** Whether the command asks the nodes about an outdated bundle, and so needs no warning of one. */
  readonly assesses?: boolean;
}

/**
 * The cluster directory: `--dir`, else a NAME that is a path, else the working directory if it holds a bundle, else the subdirectory named after
 * the cluster.
 */
export function directoryOf({
  argument,
  options,
  environment,
}: Pick<Invocation, 'argument' | 'options' | 'environment'>): string {
  const { workingDirectory } = environment;
  const given = text(options, 'dir');
  if (given !== undefined) return resolve(workingDirectory, given);
  if (argument !== undefined && isPath(argument)) return resolve(workingDirectory, argument);
  if (findBundle(workingDirectory) !== undefined || argument === undefined) return workingDirectory;
  const named = resolve(workingDirectory, argument);
  // A cluster directory that has lost its bundle still has its audit trail.
  const isCluster = findBundle(named) !== undefined || isRegistered(named) || existsSync(join(named, 'audit.jsonl'));
  return isCluster ? named : workingDirectory;
}

/** The cluster's name in the NAME argument. A shell completes that to a path, such as `prod/` or `./prod`. */
export function nameOf({ argument, environment }: Pick<Invocation, 'argument' | 'environment'>): string | undefined {
  return argument !== undefined && isPath(argument)
    ? basename(resolve(environment.workingDirectory, argument))
    : argument;
}

/** Whether a NAME argument is a path. */
export function isPath(argument: string): boolean {
  return argument.includes('/') || argument === '.' || argument === '..';
}

/** Whether NAME is a path to this directory. */
export function isPathTo(directory: string, { argument, environment }: Invocation): boolean {
  return argument !== undefined && isPath(argument) && resolve(environment.workingDirectory, argument) === directory;
}

/** The talosconfig that talosctl would use in this environment. */
export function defaultTalosconfigOf({ env, homeDirectory, workingDirectory }: CliEnvironment): string {
  return resolve(workingDirectory, defaultTalosconfigPath(env, homeDirectory));
}

/** Opens a command's cluster directory, and locks it if `purpose` is set. Disposing of the result releases the lock. */
export async function openCluster(
  invocation: Invocation,
  { purpose, bundle, restores, assesses }: OpenOptions,
): Promise<OpenCluster> {
  const { environment, output } = invocation;
  const directory = directoryOf(invocation);
  if (isRegistered(directory)) printLine(environment.stderr, `warning: ${await registeredWarning(directory)}`);
  const location = {
    directory,
    defaultTalosconfig: defaultTalosconfigOf(environment),
    defaultKubeconfigs: defaultKubeconfigsOf(environment),
    access: accessOf(invocation.options),
    homeDirectory: environment.homeDirectory,
    clock: environment.clock,
  };
  let credentials = await credentialsOf(invocation);
  const first = await environment.openStore({ ...location, credentials }).catch(async (error: unknown) => {
    if (!(error instanceof StoreError) || error.kind !== 'missing') throw error;
    const bare = await environment.openStore({ ...location, credentials, mayLackBundle: true }).catch(() => undefined);
    const advice = bare && (await restoreAdvice(invocation, bare));
    if (!bare || !advice) throw await withNearbyFolders(error, directory, environment.workingDirectory);
    if (!restores) throw new MissingBundleError('directory', error.message, advice, error);
    return bare;
  });
  for (const repair of first.repairs) output.say(`note: ${repair}`);
  let store = first;
  const isReadable = bundle && existsSync(first.kept.bundlePath);
  if (isReadable) {
    const asked = await passphraseFor(() => first.readBundle(), environment).catch((error: unknown) => {
      // `usableBundle` reports that.
      if (!(error instanceof BundleError)) throw error;
      return undefined;
    });
    if (asked !== undefined) {
      credentials = { ...credentials, passphrase: asked };
      store = await environment.openStore({ ...location, credentials });
    }
  }
  const document = isReadable ? await usableBundle(invocation, store, restores === true) : undefined;
  if (bundle && !restores && !assesses) await warnIfOutdated(invocation, store);
  if (purpose !== undefined) await lockCluster(store, invocation, purpose);
  const opened = store;
  return {
    kind: 'directory',
    directory,
    store: opened,
    files: credentialFiles(directory),
    recipients: document && (await recipientsFor(document, credentials)),
    async [Symbol.asyncDispose]() {
      if (bundle) await dropSavedTalosconfigs(opened);
      await giveBack(opened, output);
    },
  };
}

/**
 * Reads the bundle. If it does not open, or does not match the rotation in progress, and Ichor's copy or the last export
 * does, the error gives the command that restores it. That command gets `undefined`.
 */
async function usableBundle(
  invocation: Invocation,
  store: EmbeddedStore,
  restores: boolean,
): Promise<BundleDocument | undefined> {
  const failure = await store.readState().catch((error: unknown) => error);
  if (!(failure instanceof BundleError)) return store.readBundle();
  const { readSources } = await import('../operations/restore/sources.ts');
  const { sources, problems } = await readSources(store);
  // If the bundle itself lacks a key, so does its copy, and the bundle's own error says what to pass.
  const isDamaged = failure.path === store.kept.bundlePath && ['malformed', 'missing'].includes(failure.kind);
  if (sources.length === 0 && !(isDamaged && problems.length > 0))
    return store.readBundle().catch((error: unknown) => Promise.reject(withLostKeyAdvice(error, store)));
  if (restores && sources.length > 0) return undefined;
  throw new CliError('directory', failure.message, await restoreAdvice(invocation, store), failure);
}

/** Adds the way out for an owner who has lost the key of the bundle. */
function withLostKeyAdvice(error: unknown, { directory }: EmbeddedStore): unknown {
  if (!(error instanceof BundleError) || !['wrong-key', 'identity', 'passphrase'].includes(error.kind)) return error;
  const { exit, message, advice = [] } = explainError(error);
  const talosconfig = credentialPath(directory, 'talosconfig');
  const access = ['--talosconfig', existsSync(talosconfig) ? talosconfig : 'TALOSCONFIG'];
  const step = commandLine(['cluster', 'import', '--dir', 'NEW_DIRECTORY', ...access]);
  const lost = `If the key is lost, keep this directory, and read the secrets from a control plane into a new one: ${step}`;
  return new CliError(exit, message, [advice, lost].flat().join('\n'), error);
}

async function recipientsFor(document: BundleDocument, { recipients }: BundleCredentials): Promise<string | undefined> {
  if (document.encryption !== 'age' || document.byPassphrase) return undefined;
  return document.seal(new Uint8Array(), document.path).then(
    () => recipients?.join(),
    () => ALL_RECIPIENTS,
  );
}

/** Releases the lock. A failure, as on a full disk, does not change the exit code: the lock ends with this process. */
async function giveBack(store: EmbeddedStore, { people }: Invocation['output']): Promise<void> {
  try {
    await store.releaseLock();
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    printLine(people, `note: ${error.message}. The next run recovers the lock automatically`);
  }
}

/** Takes the lock of a cluster directory. Errors: `locked`, with what to do about it. */
export async function lockCluster(
  store: EmbeddedStore,
  { options, output }: Invocation,
  purpose: string,
): Promise<void> {
  try {
    await store.acquireLock({ purpose, takeOver: flag(options, 'takeOver') });
    for (const warning of store.resealWarnings) output.say(`warning: ${warning}`);
  } catch (error) {
    if (!(error instanceof StoreError) || error.kind !== 'locked') throw error;
    throw new CliError(
      'locked',
      error.message,
      'If the lock is held from another host and that process has exited, use --take-over.',
      error,
    );
  }
}

/** The process that holds the directory's lock, unless it is known to have exited. */
export async function liveLockOwner(store: EmbeddedStore): Promise<LockOwner | undefined> {
  const owner = await store.lockOwner();
  return owner !== undefined && createProcesses().liveness(owner) === 'dead' ? undefined : owner;
}

/**
 * Reads the credentials that decrypt a bundle from the options and the environment. Errors: `directory` if the identity
 * file cannot be read.
 */
export async function credentialsOf({ options, environment }: Invocation): Promise<BundleCredentials> {
  const file = text(options, 'identity');
  const passphrase = environment.env.ICHOR_PASSPHRASE;
  const recipients = list(options, 'recipient');
  return {
    env: environment.env,
    ...(recipients === undefined ? {} : { recipients }),
    ...(file === undefined ? {} : { identity: await readIdentity(resolve(environment.workingDirectory, file)) }),
    ...(passphrase === undefined || passphrase === '' ? {} : { passphrase: Secret.of('passphrase', passphrase) }),
  };
}

async function readIdentity(path: string): Promise<Secret<'age-identity'>> {
  try {
    return Secret.of('age-identity', decodeText(await readLimited(path, YAML_LIMITS.bytes)));
  } catch (cause) {
    throw new CliError('directory', `the age identity ${path} ${readProblem(cause)}`, 'Check --identity.', cause);
  }
}

/** Prompts for a passphrase if the bundle is encrypted, no given credential opens it, and there is a terminal. */
export async function passphraseFor(
  read: () => Promise<unknown>,
  { ask }: CliEnvironment,
): Promise<Secret<'passphrase'> | undefined> {
  try {
    await read();
    return undefined;
  } catch (error) {
    if (!(error instanceof BundleError) || error.kind !== 'passphrase' || ask === undefined) throw error;
    return Secret.of('passphrase', await ask.secret(`${error.path} is encrypted. Passphrase:`));
  }
}
