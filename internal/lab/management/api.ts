import { API_VERSION } from '../../../api/v1alpha1/index.ts';
import { DEFINITIONS } from '../../../api/v1alpha1/resources/index.ts';
import type { KubeObject } from '../../../pkg/kube/index.ts';
import { AGE_COLUMN, NAME_COLUMN } from '../../simulator/kube/columns.ts';
import { admitSecret, CONFIG_MAPS, SECRETS } from '../../simulator/kube/config-maps.ts';
import { recordHistory } from '../../simulator/kube/history.ts';
import {
  type ApiReply,
  type ApiRequest,
  type ApiUser,
  apiVersionOf,
  notServed,
  type ResourceType,
  type Route,
} from '../../simulator/kube/index.ts';
import { LEASES } from '../../simulator/kube/leases.ts';
import { NAMESPACES } from '../../simulator/kube/namespaces.ts';
import { EVENTS, inOldWords, NEW_EVENTS } from '../../simulator/kube/records.ts';
import { readRoute } from '../../simulator/kube/route.ts';
import { keyOf } from '../../simulator/kube/storage.ts';
import type { Host } from '../../simulator/kube/verbs.ts';
import { answerVerb } from '../../simulator/kube-api.ts';
import { createRandom } from '../../simulator/random.ts';
import type { ObjectApi } from '../kubernetes/objects.ts';
import { review } from '../kubernetes/reviews.ts';
import { withCommonRules } from './admission.ts';
import { type Collection, createCollection } from './collection.ts';
import { customResource, publishedSchemas } from './custom-resources.ts';

/** The only user of a management API. */
export const ADMIN: ApiUser = { name: 'admin', groups: ['system:masters', 'system:authenticated'] };

/** How many Events are kept. */
const KEPT_EVENTS = 2_000;

const CONTROLLER_REVISIONS: ResourceType = {
  group: 'apps',
  version: 'v1',
  plural: 'controllerrevisions',
  singular: 'controllerrevision',
  kind: 'ControllerRevision',
  namespaced: true,
  shortNames: [],
  columns: [NAME_COLUMN, AGE_COLUMN],
};

export type StoredObject = KubeObject & { readonly data?: Readonly<Record<string, string>> };

/** The Kubernetes API of a management cluster, in memory. */
export interface ManagementApi extends ObjectApi {
  /** The objects of one resource, in all namespaces. */
  all<T = StoredObject>(plural: string): T[];
  /** Replaces the objects of one resource, as a restore of etcd would. */
  restore(plural: string, objects: readonly KubeObject[]): void;
}

/**
 * Creates an API with Ichor's custom resources, the built-in ones that the controller uses, and the namespaces
 * `default` and `namespace`. It has no RBAC, admission policies or garbage collection.
 */
export function createManagementApi(clock: Host['clock'], namespace: string): ManagementApi {
  const world: Host = { clock, random: (stream) => createRandom(0, stream) };
  // Nothing would delete the contents of a namespace, so a namespace cannot be deleted.
  const { remove: _remove, ...namespaces } = createCollection({ ...NAMESPACES, columns: [NAME_COLUMN, AGE_COLUMN] });
  const resources: readonly Collection[] = [
    namespaces,
    { ...createCollection(SECRETS), prepare: admitSecret },
    createCollection(CONFIG_MAPS),
    createCollection(LEASES),
    createCollection(CONTROLLER_REVISIONS),
    ...eventCollections(() => history.refresh(named(EVENTS.plural))),
    ...DEFINITIONS.map(customResource),
  ].map(withCommonRules);
  const history = recordHistory(world, resources);
  const hasNamespace = (name: string): boolean => history.find(named(NAMESPACES.plural), undefined, name) !== undefined;
  const routeOf = (path: string): Route<Host> | undefined =>
    readRoute(path, (version, plural) =>
      resources.find((each) => each.plural === plural && apiVersionOf(each) === version),
    );

  function serve(request: ApiRequest): ApiReply {
    const { method, path, body } = request;
    const route = routeOf(path);
    if (route === undefined) return review(path, method, ADMIN, body) ?? notServed();
    const isStatus = route.resource.isCustom && route.subresource === 'status' && method !== 'DELETE';
    if (route.subresource !== undefined && !isStatus) return notServed();
    return answerVerb({ ...route, name: route.name ?? '', world, view: history, request, hasNamespace });
  }

  function named(plural: string): Collection {
    const found = resources.find((each) => each.plural === plural);
    if (found === undefined) throw new Error(`the management API has no ${plural}`);
    return found;
  }

  for (const name of ['default', namespace])
    serve({ method: 'POST', path: '/api/v1/namespaces', query: {}, body: { metadata: { name } } });
  return {
    ...{ resources, history, routeOf },
    schemas: { [API_VERSION]: publishedSchemas() },
    now: () => clock.now(),
    beganAt: () => 0,
    // Copy both ways, so that a caller in this process shares no object with the store.
    answer: (request) => copy(serve({ ...request, body: copy(request.body) })),
    all: <T>(plural: string) => history.list(named(plural)) as T[],
    restore(plural, objects) {
      const collection = named(plural);
      collection.objects.clear();
      for (const each of objects) collection.objects.set(keyOf(each.metadata.namespace, each.metadata.name), each);
      history.refresh(collection);
    },
  };
}

/** The controller writes Events to `events.k8s.io`, and kubectl reads them from the core group. */
function eventCollections(onCopied: () => void): Collection[] {
  const [core, written] = [createCollection(EVENTS, KEPT_EVENTS), createCollection(NEW_EVENTS, KEPT_EVENTS)];
  const create: Collection['create'] = (world, event) => {
    core.create(world, { ...inOldWords(event), ...{ apiVersion: 'v1' } });
    onCopied();
    return written.create(world, event);
  };
  return [core, { ...written, create }];
}

function copy<T>(value: T): T {
  return value === undefined ? value : JSON.parse(JSON.stringify(value));
}
