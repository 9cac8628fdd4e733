import { directoriesOf, REGISTRY } from '../../../pkg/etcd/index.ts';
import { type KubeObject, toTime } from '../../../pkg/kube/index.ts';
import { IDENTITY, isSameKey, keysFor, type StorageKey } from '../encryption.ts';
import { supersede } from '../etcd-disk.ts';
import type { SimMachine } from '../machine.ts';
import { storedValue } from '../stored-value.ts';
import type { World } from '../world.ts';
import { SECRETS } from './config-maps.ts';
import { type ApiReply, type ApiRequest, failure } from './request.ts';
import type { Route } from './route.ts';
import { type StoredObject, uidOf } from './storage.ts';
import { isDryRun } from './verbs.ts';

/**
 * The objects whose encryption is modelled: the cluster's own Secrets, and whatever was stored through an API server.
 * Nodes, Pods and other objects that are computed from the simulation's state are not included.
 */
export function storedObjects({ kubernetes }: World): StoredObject[] {
  const own = [...kubernetes.secrets].map(([name, key]) => ({
    resource: SECRETS,
    namespace: 'kube-system',
    name,
    key,
  }));
  const written = [...kubernetes.storage.atRest.values()].filter(({ resource, namespace, name }) =>
    kubernetes.storage.find(resource, namespace, name),
  );
  return [...own, ...written];
}

/** The key of an object in etcd. */
export function etcdKeyOf({ resource, namespace, name }: Omit<StoredObject, 'key'>): string {
  return `${REGISTRY}${directoriesOf(resource)[0]}/${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

/** The objects that a machine's API server cannot decrypt. */
export function unreadableObjects(world: World, machine: SimMachine): StoredObject[] {
  return storedObjects(world).filter((object) => !canRead(machine, object));
}

function canRead(machine: SimMachine, { resource, key }: StoredObject): boolean {
  return keysFor(machine, resource).some((loaded) => isSameKey(loaded, key));
}

/** The 500 for a request that touches an object which the API server cannot decrypt. */
export function refuseUnreadable(world: World, machine: SimMachine, route: Route): ApiReply | undefined {
  if (route.resource !== SECRETS && world.kubernetes.storage.atRest.size === 0) return undefined;
  const object = storedObjects(world).find(
    (each) =>
      each.resource === route.resource &&
      (route.name ?? each.name) === each.name &&
      (route.namespace ?? each.namespace) === each.namespace &&
      !canRead(machine, each),
  );
  if (object === undefined) return undefined;
  const why = `unable to transform key "${etcdKeyOf(object)}": no matching prefix found`;
  return failure(500, 'InternalError', `Internal error occurred: ${why}`);
}

/**
 * After a successful write, records the object as encrypted with the API server's first key. This happens even if the
 * write changed nothing.
 */
export function encryptWritten(
  world: World,
  machine: SimMachine,
  { route, request, reply }: { readonly route: Route; readonly request: ApiRequest; readonly reply: ApiReply },
): void {
  if (request.method === 'GET' || request.method === 'DELETE' || reply.status >= 300 || isDryRun(request)) return;
  const { resource, namespace } = route;
  const name = route.name ?? (reply.body as KubeObject).metadata.name;
  storeUnder(world, { resource, namespace, name, key: keysFor(machine, resource)[0] ?? IDENTITY });
}

/** Records which key encrypts an object. If the key changed, the previous revision stays in etcd's history. */
export function storeUnder(world: World, object: StoredObject): void {
  const { resource, namespace, name } = object;
  const { storage, secrets } = world.kubernetes;
  const etcdKey = etcdKeyOf(object);
  const isOwn = resource === SECRETS && namespace === 'kube-system';
  const before = storage.atRest.get(etcdKey)?.key ?? (isOwn ? secrets.get(name) : undefined);
  if (before !== undefined && !isSameKey(before, object.key))
    supersede(world, { key: etcdKey, value: storedValue(etcdKey, before) });
  if (storage.find(resource, namespace, name) !== undefined) storage.atRest.set(etcdKey, object);
  else if (resource === SECRETS) secrets.set(name, object.key);
}

/**
 * Adds the Secrets `default/secret-0` and so on, encrypted with `under` or else the first control plane's active key.
 */
export function addSecrets(world: World, count: number, under?: StorageKey): void {
  const [plane] = world.planes();
  const key = under ?? (plane && keysFor(plane, SECRETS)[0]) ?? IDENTITY;
  const { storage } = world.kubernetes;
  const first = storage.list(SECRETS).filter(({ metadata }) => metadata.namespace === 'default').length;
  for (let index = first; index < first + count; index += 1) {
    const id = { namespace: 'default', name: `secret-${index}` };
    const metadata = { ...id, uid: uidOf(id.name), resourceVersion: '', creationTimestamp: toTime(world.clock.now()) };
    SECRETS.create?.(world, { metadata, stringData: { value: id.name } } as KubeObject);
    const object = { ...id, resource: SECRETS, key };
    storage.atRest.set(etcdKeyOf(object), object);
  }
}
