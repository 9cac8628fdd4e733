import { API_VERSION, withUnknownFields } from '../../../api/v1alpha1/index.ts';
import { CLUSTER_LABEL, type Resource, type ResourceDefinition } from '../../../api/v1alpha1/resources/index.ts';
import {
  isKubeError,
  type KubeClient,
  type KubeRequest,
  listAll,
  type OwnerReference,
  pathOf,
} from '../../../pkg/kube/index.ts';

/** A Kubernetes resource type. `apiVersion` defaults to that of Ichor's custom resources. */
export interface ObjectType {
  readonly apiVersion?: string;
  readonly kind: string;
  readonly plural: string;
  readonly status?: ResourceDefinition['status'];
}

export const SECRET: ObjectType = { apiVersion: 'v1', kind: 'Secret', plural: 'secrets' };
export const CONFIG_MAP: ObjectType = { apiVersion: 'v1', kind: 'ConfigMap', plural: 'configmaps' };

export interface ObjectName {
  readonly namespace: string;
  readonly name: string;
}

/** One version of an object. A write that names it fails with `conflict` if the object has changed since. */
export interface Versioned {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}

/** Fields to write. In a patch, `null` removes a field. */
export interface Fields {
  readonly metadata?: object;
  readonly [field: string]: unknown;
}

/** The objects of one type in one namespace, read from the API server and not from a cache. Throws KubeErrors. */
export interface Objects<T> {
  get(name: string): Promise<T | undefined>;
  list(query?: KubeRequest['query']): Promise<readonly T[]>;
  create(name: string, fields: Fields): Promise<T>;
  /**
   * Applies a merge patch. Given an object instead of a name, it fails if that object's resourceVersion is outdated.
   */
  patch(target: Versioned | string, fields: Fields): Promise<T>;
  /** Keeps the fields of the target's status that this release does not know. */
  replaceStatus(target: Versioned & { readonly status?: unknown }, status: unknown): Promise<T>;
  /** Succeeds if the object is already gone. */
  delete(name: string): Promise<void>;
}

/** The path of a collection, across all namespaces if none is given. */
export function collectionPath({ apiVersion = API_VERSION, plural }: ObjectType, namespace?: string): string {
  const scope = namespace === undefined ? [] : ['namespaces', namespace];
  return pathOf(apiVersion === 'v1' ? 'api' : 'apis', ...apiVersion.split('/'), ...scope, plural);
}

export function objectsOf<T>(client: KubeClient, type: ObjectType, namespace?: string): Objects<T> {
  const { apiVersion = API_VERSION, kind, plural } = type;
  const path = collectionPath(type, namespace);
  const about = (verb: string, name: string): Pick<KubeRequest, 'path' | 'doing'> => ({
    path: path + pathOf(name),
    doing: `${verb} ${kind} ${namespace === undefined ? name : `${namespace}/${name}`}`,
  });
  // Write with strict field validation. Otherwise an outdated CRD would silently drop fields, including status fields
  // that are needed to resume after a crash.
  const write = (request: KubeRequest): Promise<T> =>
    client.request<T>({
      contentType: 'application/json',
      query: { fieldManager: 'ichor', fieldValidation: 'Strict' },
      ...request,
    });
  return {
    get: (name) => client.request<T>({ method: 'GET', ...about('read', name) }).catch(ignoreNotFound),
    list: async (query) => (await listAll<T>(client, { path, query, doing: `list ${plural}` })).items,
    create(name, fields) {
      const body = { apiVersion, kind, ...fields, metadata: { ...fields.metadata, name } };
      return write({ method: 'POST', ...about('create', name), path, body });
    },
    patch(target, fields) {
      const { name, resourceVersion } =
        typeof target === 'string' ? { name: target, resourceVersion: undefined } : target.metadata;
      const body = { ...fields, metadata: { ...fields.metadata, resourceVersion } };
      return write({ method: 'PATCH', ...about('update', name), body, contentType: 'application/merge-patch+json' });
    },
    replaceStatus({ metadata: { name, resourceVersion }, status: stored }, next) {
      const status = type.status ? withUnknownFields(type.status, stored, next) : next;
      const body = { apiVersion, kind, metadata: { name, resourceVersion }, status };
      return write({
        method: 'PUT',
        ...about('update the status of', name),
        path: path + pathOf(name, 'status'),
        body,
      });
    },
    async delete(name) {
      await client.request({ method: 'DELETE', ...about('delete', name) }).catch(ignoreNotFound);
    },
  };
}

function ignoreNotFound(error: unknown): undefined {
  if (isKubeError(error, 'not-found')) return undefined;
  throw error;
}

/** The objects whose `spec.clusterRef` names the cluster. */
export async function listForCluster<T extends Resource<{ clusterRef: { name: string } }>>(
  objects: Objects<T>,
  cluster: string,
): Promise<readonly T[]> {
  try {
    return await objects.list({ fieldSelector: `spec.clusterRef.name=${cluster}` });
  } catch (error) {
    // Kubernetes before 1.31 has no field selectors for custom resources.
    if (!isKubeError(error, 'invalid')) throw error;
    return (await objects.list()).filter(({ spec }) => spec.clusterRef.name === cluster);
  }
}

const ATTEMPTS = 10;

/** Repeats a read-modify-write when another writer came first. */
export async function retryOnConflict<T>(work: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work();
    } catch (error) {
      if (attempt === ATTEMPTS || !isKubeError(error, 'conflict', 'already-exists')) throw error;
    }
  }
}

/** Labels of an object that Ichor creates for a cluster. */
export function labelsFor(cluster: string, component: string): Record<string, string> {
  return {
    [CLUSTER_LABEL]: cluster,
    'app.kubernetes.io/managed-by': 'ichor',
    'app.kubernetes.io/component': component,
  };
}

/** The list query for objects with all these labels. */
export function selectorOf(labels: Readonly<Record<string, string>>): { labelSelector: string } {
  return {
    labelSelector: Object.entries(labels)
      .map((pair) => pair.join('='))
      .join(),
  };
}

/** Lets Kubernetes delete an object together with its owner. Never use it for key material. */
export function ownedBy({ apiVersion, kind, metadata: { name, uid } }: Resource): OwnerReference[] {
  return [{ apiVersion, kind, name, uid }];
}
