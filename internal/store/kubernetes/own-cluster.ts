import { isKubeError, type KubeClient, type KubeObject } from '../../../pkg/kube/index.ts';
import { scanCertificates } from '../../../pkg/pki/index.ts';
import type { ClusterState } from '../store.ts';
import { kubernetesCasOf, type Management } from './connection.ts';
import { CONFIG_MAP, objectsOf } from './objects.ts';

/** Tells whether a bundle belongs to the very cluster that stores Ichor's resources. */
export interface OwnCluster {
  /** Compares the bundle with the management cluster. Call it whenever the bundle has been read. */
  compare(state: ClusterState): Promise<void>;
  /** Known after `compare`. */
  isOwn(): boolean;
}

/**
 * The cluster is the controller's own if the connection trusts one of the bundle's Kubernetes CAs. A connection through
 * a proxy has another CA, so the CA that the pods of the namespace trust counts too. `key` names the bundle.
 */
export function ownCluster(
  management: Partial<Pick<Management, 'followRotation' | 'isOwnBundle'>>,
  client: KubeClient,
  namespace: string,
  key: string,
): OwnCluster {
  let isPublished: boolean | undefined;
  const isOwn = (): boolean => management.isOwnBundle?.(key) === true || isPublished === true;
  return {
    isOwn,
    async compare(state) {
      management.followRotation?.(key, state);
      if (!isOwn()) isPublished ??= await publishesCaOf(client, namespace, state);
    },
  };
}

async function publishesCaOf(client: KubeClient, namespace: string, state: ClusterState): Promise<boolean> {
  type RootCa = KubeObject & { readonly data?: Readonly<Record<string, string>> };
  const published = await objectsOf<RootCa>(client, CONFIG_MAP, namespace)
    .get('kube-root-ca.crt')
    .catch((error: unknown) => (isKubeError(error, 'forbidden') ? undefined : Promise.reject(error)));
  const { certificates } = scanCertificates(published?.data?.['ca.crt'] ?? '');
  return kubernetesCasOf(state).some((own) => certificates.some(({ fingerprint }) => fingerprint === own.fingerprint));
}
