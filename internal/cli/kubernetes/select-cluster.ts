import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import { type OperationResource, TALOS_OPERATION, type TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { isKubeError, LoginError } from '../../../pkg/kube/index.ts';
import { someNames } from '../../rotation/names.ts';
import { StoreError } from '../../store/index.ts';
import { isTrustError } from '../../store/kubernetes/connection.ts';
import {
  getCluster,
  listClusters,
  type Management,
  type ManagementOptions,
  objectsOf,
  parseOperation,
} from '../../store/kubernetes/index.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import { isPath, nameOf } from '../open-cluster.ts';
import { loginHostOf } from './login.ts';
import { exportCommand, findHandOffKubeconfig } from './restore-access.ts';
import { UnusableOperationError } from './unusable-operation.ts';

type Namespace = Pick<Management, 'client' | 'namespace'>;

/** Reads kubectl's options and environment. */
export function managementOptions({ options, environment }: Invocation): ManagementOptions {
  return {
    kubeconfig: text(options, 'kubeconfig'),
    context: text(options, 'context'),
    namespace: text(options, 'namespace'),
    env: { ...environment.env, HOME: environment.homeDirectory },
    workingDirectory: environment.workingDirectory,
    clock: environment.clock,
    loginHost: loginHostOf(environment),
    onCall: (peer) => environment.notices?.call(peer),
  };
}

/** The TalosCluster that the user named, the one that the named operation belongs to, or the only one. */
export async function selectCluster(
  at: Namespace,
  invocation: Invocation,
  names: 'cluster' | 'operation',
): Promise<TalosCluster> {
  const { argument, options } = invocation;
  const byOption = text(options, 'cluster');
  if (names === 'cluster' || argument === undefined) {
    const name = nameOf(invocation) ?? byOption;
    checkSame(name, byOption);
    return name === undefined ? onlyCluster(at) : namedCluster(at, name);
  }
  const operations = objectsOf<OperationResource>(at.client, TALOS_OPERATION, at.namespace);
  const operation = isPath(argument) ? undefined : await operations.get(argument);
  if (operation !== undefined) {
    checkSame(operation.spec.clusterRef.name, byOption);
    return clusterOfOperation(at, invocation, operation);
  }
  // The command then checks that NAME means this cluster.
  if (byOption !== undefined) return namedCluster(at, byOption);
  return namedCluster(at, argument, 'operation or TalosCluster');
}

function checkSame(byArgument: string | undefined, byOption: string | undefined): void {
  if (byOption !== undefined && byOption !== byArgument)
    throw new CliError('usage', `NAME selects cluster "${byArgument}", but --cluster selects "${byOption}"`);
}

async function namedCluster(at: Namespace, name: string, kind: string = 'TalosCluster'): Promise<TalosCluster> {
  const cluster = isPath(name) ? undefined : await getCluster(at.client, { namespace: at.namespace, name });
  if (cluster !== undefined) return cluster;
  throw new CliError('not-found', `${kind} "${name}" not found in namespace ${at.namespace}`, await whereElse(at));
}

const SHOWN_CLUSTERS = 10;

/** Names the TalosClusters that the user may list, those of this namespace first. */
async function whereElse({ client, namespace }: Namespace): Promise<string> {
  const clusters = await listClusters(client)
    .catch(() => listClusters(client, namespace))
    .catch(() => []);
  if (clusters.length === 0)
    return 'Select another namespace with -n, or register the cluster with "ichor cluster register".';
  const all = clusters.map(({ metadata }) => metadata);
  const here = all.filter((each) => each.namespace === namespace).map(({ name }) => name);
  const others = all
    .filter((each) => each.namespace !== namespace)
    .map((each) => `${each.name} (-n ${each.namespace})`);
  return `Existing TalosClusters: ${someNames([...here, ...others], SHOWN_CLUSTERS)}. To add one, use "ichor cluster register".`;
}

async function onlyCluster({ client, namespace }: Namespace): Promise<TalosCluster> {
  const clusters = await listClusters(client, namespace);
  const [first] = clusters;
  if (first === undefined)
    throw new CliError(
      'not-found',
      `no TalosCluster found in namespace ${namespace}`,
      await whereElse({ client, namespace }),
    );
  if (clusters.length === 1) return first;
  const names = clusters.map(({ metadata }) => metadata.name).join(', ');
  throw new CliError(
    'usage',
    `namespace ${namespace} has ${clusters.length} clusters: ${names}`,
    'Select one with --cluster.',
  );
}

async function clusterOfOperation(
  at: Namespace,
  invocation: Invocation,
  operation: OperationResource,
): Promise<TalosCluster> {
  const { metadata, spec, status } = operation;
  const isUnstarted = (status?.phase ?? 'Pending') === 'Pending' && !metadata.finalizers?.includes(ROTATION_FINALIZER);
  try {
    if (isUnstarted) parseOperation(operation);
    return await namedCluster(at, spec.clusterRef.name);
  } catch (error) {
    if (!isUnstarted || !(error instanceof CliError || error instanceof StoreError)) throw error;
    throw new UnusableOperationError(operation, managementOptions(invocation), error);
  }
}

/** Adds advice to the usual failures of a first call to the controller's cluster. */
export async function withAdvice(
  error: unknown,
  invocation: Invocation,
  { context, namespace }: Management,
): Promise<unknown> {
  if (!isKubeError(error)) return error;
  if (error.kind === 'discovery') {
    const advice = 'Install the Helm chart, select another --context, or use --dir to work without the controller.';
    return new CliError('unreachable', `context ${context} does not serve Ichor's custom resources`, advice, error);
  }
  if (error.cause instanceof LoginError)
    return new CliError('unreachable', error.message, `Check that kubectl can log in to context ${context}.`, error);
  if (!isTrustError(error)) return error;
  const advice = `If this cluster's Kubernetes CA was rotated, ${await accessAdvice(invocation, namespace)}`;
  return new CliError('unreachable', error.message, advice, error);
}

/** The kubeconfig from a hand-off has neither the user's contexts nor their namespaces. */
async function accessAdvice(invocation: Invocation, namespace: string): Promise<string> {
  const source = managementOptions(invocation);
  const file = await findHandOffKubeconfig(invocation, source);
  if (file === undefined)
    return 'get a new kubeconfig from whoever took the hand-off. Ichor wrote theirs under ~/.ichor/clusters, or to --credentials-dir.';
  const changes = [
    source.kubeconfig !== undefined && 'without --kubeconfig',
    source.context !== undefined && 'without --context',
    source.namespace === undefined && namespace !== 'default' && `with -n ${shellQuote(namespace)}`,
  ].filter((each) => each !== false);
  const repeat = changes.length === 0 ? '' : `\nThen repeat the command ${changes.join(' and ')}.`;
  return `switch to the admin kubeconfig from the hand-off: ${exportCommand(file)}${repeat}`;
}
