import {
  type AdminExpiry,
  expiryAnnotation,
  notedExpiries,
} from '../../../api/v1alpha1/resources/admin-credentials.ts';
import { TALOS_CLUSTER, type TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { objectsOf } from './objects.ts';

/**
 * Records in a TalosCluster's annotations when the admin talosconfig and kubeconfig expire. An annotation with a later
 * expiry from the same CA is kept.
 */
export async function noteAdminExpiry(
  client: KubeClient,
  cluster: TalosCluster,
  seen: readonly AdminExpiry[],
): Promise<void> {
  const noted = notedExpiries(cluster);
  const news = seen.filter(
    ({ file, expires, ca }) =>
      !noted.some((each) => each.file === file && ca.startsWith(each.ca) && each.expires >= expires),
  );
  if (news.length === 0) return;
  const annotations = Object.fromEntries(
    news.map(({ file, expires, ca }) => [expiryAnnotation(file), `${expires} ${ca.slice(0, 16)}`]),
  );
  const { namespace, name } = cluster.metadata;
  await objectsOf(client, TALOS_CLUSTER, namespace).patch(name, { metadata: { annotations } });
}
