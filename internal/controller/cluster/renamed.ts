import { CLUSTER_LABEL } from '../../../api/v1alpha1/resources/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { mayBelongTo } from '../../operations/register.ts';
import { readHistory } from '../../store/cluster-history.ts';
import {
  type KubernetesStore,
  objectsOf,
  openKubernetesStore,
  SECRET,
  type SecretObject,
  type StoredKeys,
} from '../../store/kubernetes/index.ts';
import { selectorOf } from '../../store/kubernetes/objects.ts';
import { bundleSecretOf } from '../../store/kubernetes/recovery-secret.ts';
import { mergeDocuments, readExportedDocuments } from '../../store/merge-documents.ts';

/**
 * Gives a new TalosCluster the retired keys, the encryption patch and the history of those that used its bundle Secret
 * under another name. Their Secrets stay as they are. Returns whether there was one. Idempotent.
 */
export async function takeFromFormerNames(
  client: KubeClient,
  store: KubernetesStore,
  { copies }: StoredKeys,
): Promise<boolean> {
  const { namespace } = store;
  const recoveries = await objectsOf<SecretObject>(client, SECRET, namespace).list(
    selectorOf({ 'app.kubernetes.io/component': 'recovery' }),
  );
  const users = [copies.secret, ...recoveries.filter((each) => bundleSecretOf(each) === copies.name)];
  const names = new Set(users.flatMap((each) => each?.metadata.labels?.[CLUSTER_LABEL] ?? []));
  names.delete(store.name);
  for (const name of names) {
    const document = await store.readBundle();
    const former = openKubernetesStore({ client }, { namespace, name, bundleSecret: copies.name });
    if (!(await mayBelongTo(client, former, document, new Map()))) continue;
    const documents = await readExportedDocuments(former.stored, (await readHistory(former.stored)).changes);
    await mergeDocuments(store.stored, documents, document.bundle);
  }
  return names.size > 0;
}
