import { type OperationResource, TALOS_OPERATION, type TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { isKubeError, LoginError } from '../../../pkg/kube/index.ts';
import { isTrustError } from '../../store/kubernetes/connection.ts';
import {
  getCluster,
  listClusters,
  type Management,
  type ManagementOptions,
  objectsOf,
} from '../../store/kubernetes/index.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import { nameOf } from '../open-cluster.ts';
import { loginHostOf } from './login.ts';
import { exportCommand, findHandOffKubeconfig } from './restore-access.ts';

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
  { argument, options, environment }: Invocation,
  names: 'cluster' | 'operation',
): Promise<TalosCluster> {
  const byOption = text(options, 'cluster');
  const byArgument =
    names === 'operation' && argument !== undefined
      ? await clusterOfOperation(at, argument)
      : nameOf({ argument, environment });
  if (byOption !== undefined && byArgument !== undefined && byOption !== byArgument) {
    throw new CliError('usage', `NAME selects cluster "${byArgument}", but --cluster selects "${byOption}"`);
  }
  const name = byOption ?? byArgument;
  if (name === undefined) return onlyCluster(at);
  const cluster = await getCluster(at.client, { namespace: at.namespace, name });
  if (cluster !== undefined) return cluster;
  throw new CliError('not-found', `TalosCluster "${name}" not found in namespace ${at.namespace}`, WHERE_ELSE);
}

const WHERE_ELSE = 'Select another namespace with -n, or register the cluster with "ichor cluster register".';

async function onlyCluster({ client, namespace }: Namespace): Promise<TalosCluster> {
  const clusters = await listClusters(client, namespace);
  const [first] = clusters;
  if (first === undefined)
    throw new CliError('not-found', `no TalosCluster found in namespace ${namespace}`, WHERE_ELSE);
  if (clusters.length === 1) return first;
  const names = clusters.map(({ metadata }) => metadata.name).join(', ');
  throw new CliError(
    'usage',
    `namespace ${namespace} has ${clusters.length} clusters: ${names}`,
    'Select one with --cluster.',
  );
}

async function clusterOfOperation({ client, namespace }: Namespace, name: string): Promise<string> {
  const operation = await objectsOf<OperationResource>(client, TALOS_OPERATION, namespace).get(name);
  if (operation !== undefined) return operation.spec.clusterRef.name;
  throw new CliError('not-found', `operation "${name}" not found in namespace ${namespace}`);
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
