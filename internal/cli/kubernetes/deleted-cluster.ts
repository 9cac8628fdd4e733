import {
  connectManagement,
  findBundleSecret,
  type KubernetesStore,
  openKubernetesStore,
} from '../../store/kubernetes/index.ts';
import { type Invocation, text } from '../command.ts';
import { managementOptions } from './select-cluster.ts';

/** The keys of a cluster whose TalosCluster is gone, as in a namespace that is being deleted. */
export interface DeletedCluster extends AsyncDisposable {
  readonly kind: 'deleted';
  readonly store: KubernetesStore;
  readonly directory: undefined;
}

/** Opens the Secrets that remain of the cluster that the command line names, if there are any. */
export async function openDeletedCluster(invocation: Invocation): Promise<DeletedCluster | undefined> {
  const name = text(invocation.options, 'cluster') ?? invocation.argument;
  if (name === undefined) return undefined;
  using stack = new DisposableStack();
  const management = stack.use(await connectManagement(managementOptions(invocation)));
  const cluster = { namespace: management.namespace, name };
  const bundleSecret = await findBundleSecret(management.client, cluster);
  if (bundleSecret === undefined) return undefined;
  const opened = stack.move();
  return {
    kind: 'deleted',
    store: openKubernetesStore(management, { ...cluster, bundleSecret }),
    directory: undefined,
    [Symbol.asyncDispose]: async () => opened.dispose(),
  };
}
