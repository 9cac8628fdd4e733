import type { TalosCluster } from '../../../api/v1alpha1/resources/index.ts';

/** Returns an error message if an older TalosCluster names the same bundle Secret. The oldest one owns the Secret. */
export function sharedSecretProblem(cluster: TalosCluster, all: readonly TalosCluster[]): string | undefined {
  const { name } = cluster.spec.bundleSecretRef;
  const owner = all.find(
    (other) =>
      other.metadata.namespace === cluster.metadata.namespace &&
      other.spec.bundleSecretRef.name === name &&
      other.metadata.name !== cluster.metadata.name &&
      rank(other) < rank(cluster),
  );
  return owner && `the Secret ${name} is the bundle of TalosCluster ${owner.metadata.name}`;
}

function rank({ metadata }: TalosCluster): string {
  return `${metadata.creationTimestamp} ${metadata.name}`;
}
