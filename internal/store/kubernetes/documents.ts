import type { KubeClient } from '../../../pkg/kube/index.ts';
import { checkDocumentName, type DocumentStore, RECORD_DOCUMENTS } from '../documents.ts';
import { createDocumentFiles } from '../files/document-files.ts';
import type { BundleTransaction } from './bundle-secret.ts';
import { fileSecrets } from './file-secrets.ts';
import type { ObjectName } from './objects.ts';

/** Stores a cluster's YAML files in Secrets: rotation records in the bundle Secret, and each other file in its own. */
export function documentStore(client: KubeClient, cluster: ObjectName, secret: BundleTransaction): DocumentStore {
  const separate = fileSecrets(client, cluster, 'document');
  const besideBundle = <T>(work: (documents: DocumentStore) => Promise<T>): Promise<T> =>
    secret((at) => work(createDocumentFiles(at)));

  function isRecord(name: string): boolean {
    checkDocumentName(name, `TalosCluster ${cluster.namespace}/${cluster.name}`);
    return RECORD_DOCUMENTS.includes(name);
  }

  return {
    async readDocument(name) {
      if (isRecord(name)) return besideBundle((documents) => documents.readDocument(name));
      return (await separate.read(name))?.toString('utf8');
    },
    async writeDocument(name, text, options) {
      if (isRecord(name)) return besideBundle((documents) => documents.writeDocument(name, text, options));
      return separate.write(name, Buffer.from(text), options);
    },
    async removeDocument(name) {
      return isRecord(name) ? besideBundle((documents) => documents.removeDocument(name)) : separate.remove(name);
    },
    async listDocuments() {
      const records = await besideBundle((documents) => documents.listDocuments());
      return [...records, ...(await separate.list())].sort();
    },
  };
}
