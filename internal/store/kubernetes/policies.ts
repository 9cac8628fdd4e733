import { type Resource, ROTATION_POLICY, type RotationPolicy } from '../../../api/v1alpha1/resources/index.ts';
import { isKubeError, type KubeClient, type LabelSelector, selects } from '../../../pkg/kube/index.ts';
import type { GoverningPolicy } from '../../rotation/keys/pair.ts';
import { objectsOf } from './objects.ts';

/** Whether a policy's `spec.clusters` matches a TalosCluster. */
export function selectsCluster({ metadata, spec }: RotationPolicy, cluster: Resource): boolean {
  const { namespace, name, labels = {} } = cluster.metadata;
  const { names = [], selector } = spec.clusters;
  return (
    namespace === metadata.namespace && (names.includes(name) || selects(selector as LabelSelector | undefined, labels))
  );
}

/** The policies that select a cluster. None for a user who may not list them: the controller checks again. */
export async function governingPolicies(client: KubeClient, cluster: Resource): Promise<GoverningPolicy[]> {
  const { namespace, name } = cluster.metadata;
  const policies = await objectsOf<RotationPolicy>(client, ROTATION_POLICY, namespace)
    .list()
    .catch((error: unknown) => (isKubeError(error, 'forbidden', 'not-found') ? [] : Promise.reject(error)));
  return policies
    .filter((policy) => policy.metadata.deletionTimestamp === undefined && selectsCluster(policy, cluster))
    .map(({ metadata, spec: { etcdEncryption, export: exported }, status }) => {
      const entry = status?.clusters.find((each) => each.name === name);
      return {
        name: metadata.name,
        namespace,
        suppliesKey: etcdEncryption?.keySecretRef !== undefined,
        exports: exported !== undefined,
        pair: etcdEncryption?.deterministic && { role: entry?.pair?.role ?? 'Unknown', revision: entry?.revision ?? 0 },
      };
    });
}
