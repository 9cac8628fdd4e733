import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import {
  CLUSTER_FINALIZER,
  type OperationResource,
  type Resource,
  TALOS_CLUSTER,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { isKubeError, type KubeClient, type KubeObject, pathOf } from '../../../pkg/kube/index.ts';
import { getCluster } from './clusters.ts';
import { listForCluster, type ObjectName, objectsOf } from './objects.ts';

/** A finalizer of the controller on an object that is being deleted. */
export interface HeldObject {
  /** The object's kind and name in kubectl's form, such as `talosoperation/rotate`. */
  readonly object: string;
  readonly finalizer: string;
  readonly isReleased: boolean;
}

/**
 * Removes the controller's finalizers from a cluster and its operations, if their namespace is being deleted. No
 * controller can do that, because none can hold a Lease there. Call it only after the keys have been exported.
 */
export async function releaseTerminating(client: KubeClient, name: ObjectName): Promise<HeldObject[]> {
  const cluster = await getCluster(client, name);
  if (cluster?.metadata.deletionTimestamp === undefined) return [];
  const isTerminating = await unlessForbidden(isNamespaceTerminating(client, name.namespace));
  if (isTerminating === false) return [];
  const operations = objectsOf<OperationResource>(client, TALOS_OPERATION, name.namespace);
  const candidates = [
    ...(await listForCluster(operations, name.name)).map(
      (each) => [TALOS_OPERATION, each, ROTATION_FINALIZER] as const,
    ),
    [TALOS_CLUSTER, cluster, CLUSTER_FINALIZER] as const,
  ];
  const held: HeldObject[] = [];
  for (const [type, resource, finalizer] of candidates) {
    const { finalizers = [] } = resource.metadata;
    if (!finalizers.includes(finalizer)) continue;
    const metadata = { finalizers: finalizers.filter((each) => each !== finalizer) };
    const objects = objectsOf<Resource>(client, type, name.namespace);
    const patched = isTerminating && (await unlessForbidden(objects.patch(resource, { metadata })));
    const object = `${type.kind.toLowerCase()}/${resource.metadata.name}`;
    held.push({ object, finalizer, isReleased: patched !== undefined });
  }
  return held;
}

async function isNamespaceTerminating(client: KubeClient, namespace: string): Promise<boolean> {
  const path = pathOf('api', 'v1', 'namespaces', namespace);
  const { metadata } = await client.request<KubeObject>({
    method: 'GET',
    path,
    doing: `read the namespace ${namespace}`,
  });
  return metadata.deletionTimestamp !== undefined;
}

function unlessForbidden<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error: unknown) => {
    if (isKubeError(error, 'forbidden')) return undefined;
    throw error;
  });
}
