import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import type { KubeClient, KubeClientOptions } from '../../../pkg/kube/index.ts';
import { type CredentialFiles, credentialFiles } from '../../operations/handoff/credential-files.ts';
import { waitNotice } from '../../operations/wait-notice.ts';
import type { ClusterAccess } from '../../store/index.ts';
import {
  connectManagement,
  type KubernetesStore,
  kubeconfigFiles,
  type Management,
  openKubernetesStore,
  type RetryPolicy,
  withRetry,
} from '../../store/kubernetes/index.ts';
import { loadKubeconfig } from '../../store/kubernetes/kubeconfig.ts';
import { accessOf } from '../access.ts';
import { CliError, explainError } from '../cli-error.ts';
import { flag, type Invocation, text } from '../command.ts';
import { directoryOf } from '../open-cluster.ts';
import { printLine } from '../output.ts';
import { ownProxies } from './own-proxies.ts';
import { credentialsHome, exportCommand, findHandOffKubeconfig, isLockedOut } from './restore-access.ts';
import { managementOptions, selectCluster, withAdvice } from './select-cluster.ts';
import { selfHostedAccess, withHandoffFallback } from './self-hosted.ts';
import { UnusableOperationError } from './unusable-operation.ts';

/** A TalosCluster that was opened for one command. The controller runs its operations. */
export interface RegisteredCluster extends AsyncDisposable {
  readonly kind: 'controller';
  readonly store: KubernetesStore;
  /** Connects to the cluster that runs the controller. */
  readonly client: KubeClient;
  /** The TalosCluster as it was when the command started. */
  readonly resource: TalosCluster;
  readonly context: string;
  readonly location: string;
  /** The command-line options that select this cluster. */
  readonly selection: readonly string[];
  /** The local directory for the user's credentials. It holds no bundle and may not exist yet. */
  readonly directory: string;
  /** The registered cluster directory that led the command here, if one did. */
  readonly foundThrough?: string;
  readonly files: CredentialFiles;
  /** Whether the controller runs inside this same cluster. */
  isSelfHosted(): Promise<boolean>;
  /** If the command's kubeconfig no longer works: the step that restores access, and the `selection` after that step. */
  lostAccess(): Promise<{ readonly step: string; readonly selection: readonly string[] } | undefined>;
}

/**
 * How long Kubernetes calls are retried. It is enough for a reboot of the only control plane of the cluster that runs
 * the controller.
 */
const RETRY_WINDOW_MS = 600_000;

/**
 * How long most commands retry their first Kubernetes call. It is short, because a wrong address or a missing CRD looks
 * like an API server restart.
 */
const FIRST_CALL_WINDOW_MS = 5_000;

const UID_DIGITS = 8;

/** Opens the TalosCluster that the command line selects. Errors: `not-found`, `usage`, `unreachable`. */
export async function openRegistered(
  invocation: Invocation,
  names: 'cluster' | 'operation',
  unknownTypeMs?: number,
): Promise<RegisteredCluster> {
  const management = await connectManagement(managementOptions(invocation));
  const { options: route } = await loadKubeconfig(managementOptions(invocation));
  let directory = givenDirectory(invocation);
  const base = withHandoffFallback(management.client, route, () =>
    directory === undefined ? undefined : credentialFiles(directory),
  );
  const within = (windowMs: number, more?: Partial<RetryPolicy>): KubeClient =>
    withRetry(base, { ...retryPolicy(invocation, windowMs), ...more });
  try {
    const first = within(waitsForApi(invocation) ? RETRY_WINDOW_MS : FIRST_CALL_WINDOW_MS, { unknownTypeMs });
    const resource = await selectCluster({ client: first, namespace: management.namespace }, invocation, names);
    directory ??= defaultDirectory(invocation, resource);
    return registered(invocation, management, { resource, directory, client: within(RETRY_WINDOW_MS) }, route);
  } catch (error) {
    base.close();
    throw await withAdvice(error, invocation, management);
  }
}

/** Whether the command is likely to start while a rotation restarts the API server. */
function waitsForApi({ options }: Invocation): boolean {
  return flag(options, 'acknowledge') || flag(options, 'follow');
}

/** Whether this user has ever fetched the credentials of a TalosCluster named NAME. */
async function isKnownHere(invocation: Invocation): Promise<boolean> {
  const folders = await readdir(credentialsHome(invocation)).catch(() => []);
  return folders.some((folder) => folder.slice(0, -UID_DIGITS) === `${invocation.argument}-`);
}

/**
 * Tries the controller after no cluster directory was found. If that fails too, reports both. The user may only be in
 * the wrong directory, so this says where it looked before any long wait, and gives up on a cluster without Ichor's CRDs.
 */
export async function fallBackToController(
  invocation: Invocation,
  names: 'cluster' | 'operation',
  noDirectory: Error,
): Promise<RegisteredCluster> {
  if (kubeconfigFiles(managementOptions(invocation)).length === 0) throw noDirectory;
  if (waitsForApi(invocation))
    printLine(
      invocation.environment.stderr,
      `note: found no bundle in ${directoryOf(invocation)}, so this command tries the controller. For another directory, use --dir`,
    );
  try {
    return await openRegistered(invocation, names, (await isKnownHere(invocation)) ? undefined : FIRST_CALL_WINDOW_MS);
  } catch (error) {
    if (error instanceof UnusableOperationError) throw error;
    const { exit, message, advice } = explainError(error);
    if (exit === 'usage' || exit === 'detached' || exit === 'internal') throw error;
    const lines = [explainError(noDirectory).advice, `Also tried the controller: ${message}`, advice];
    throw new CliError('directory', noDirectory.message, lines.filter((line) => line !== undefined).join('\n'), error);
  }
}

function givenDirectory({ options, environment }: Invocation): string | undefined {
  const given = text(options, 'credentialsDir');
  return given === undefined ? undefined : resolve(environment.workingDirectory, given);
}

/**
 * The default local directory for a TalosCluster's credentials. The uid keeps clusters of the same name in different
 * namespaces or contexts apart.
 */
function defaultDirectory(invocation: Invocation, { metadata }: TalosCluster): string {
  return join(credentialsHome(invocation), `${metadata.name}-${metadata.uid.slice(0, UID_DIGITS)}`);
}

function registered(
  invocation: Invocation,
  management: Management,
  { resource, directory, client }: Pick<RegisteredCluster, 'resource' | 'directory' | 'client'>,
  route: KubeClientOptions,
): RegisteredCluster {
  const { options } = invocation;
  const { namespace, context } = management;
  const { name } = resource.metadata;
  const store = openKubernetesStore(
    {
      client,
      followRotation: (key, state) => management.followRotation(key, state),
      isOwnBundle: (key) => management.isOwnBundle(key),
    },
    { namespace, name },
  );
  const access = accessOf(options);
  const ownRoute = async (): Promise<ClusterAccess | undefined> => selfHostedAccess(route, await store.readState());
  const given = argumentsOf({ '--kubeconfig': text(options, 'kubeconfig'), '--context': text(options, 'context') });
  const selection = argumentsOf({
    '-n': namespace,
    '--cluster': name,
    '--credentials-dir': text(options, 'credentialsDir'),
  });
  return {
    kind: 'controller',
    // `--k8s-endpoint` and `--node-address` apply to this command's own connections, not to the controller's.
    store: {
      ...store,
      access: async () => ({
        ...(await store.access()),
        ...(await ownProxies(invocation, store, directory)),
        ...(await ownRoute()),
        ...access,
      }),
    },
    client,
    resource,
    context,
    location: `TalosCluster ${namespace}/${name} (context ${context})`,
    selection: [...given, ...selection],
    directory,
    files: credentialFiles(directory),
    isSelfHosted: async () => (await ownRoute()) !== undefined,
    async lostAccess() {
      const source = { ...managementOptions(invocation), context };
      if (!(await isLockedOut(source))) return undefined;
      const file = await findHandOffKubeconfig(invocation, source);
      const remedy = file
        ? `switch to the new admin one: ${exportCommand(file)}`
        : 'get a new one from whoever took the hand-off.';
      return { step: `Your kubeconfig no longer works. First, ${remedy}`, selection };
    },
    [Symbol.asyncDispose]: async () => client.close(),
  };
}

function argumentsOf(flags: Readonly<Record<string, string | undefined>>): string[] {
  return Object.entries(flags).flatMap(([option, value]) => (value === undefined ? [] : [option, value]));
}

function retryPolicy({ environment, output }: Invocation, windowMs: number): RetryPolicy {
  const { clock, interrupted } = environment;
  return { clock, windowMs, signal: interrupted, onWaiting: waitNotice(clock, (line) => output.say(line)) };
}
