import { bootstrapSecret, bootstrapSecretName, type KubeObject, toTime } from '../../pkg/kube/index.ts';
import { talosHas } from '../../pkg/machineconfig/index.ts';
import { isApiServerReady } from './api-server-health.ts';
import { IDENTITY, keysFor } from './encryption.ts';
import { etcdKeyOf } from './kube/at-rest.ts';
import { SECRETS } from './kube/config-maps.ts';
import { fieldOf } from './kube/fields.ts';
import type { ApiReply, ApiRequest, ApiUser } from './kube/request.ts';
import { uidOf } from './kube/storage.ts';
import { later } from './later.ts';
import type { ApiServer, SimMachine } from './machine.ts';
import type { World } from './world.ts';

const TOKEN = /^([0-9a-z]{6})\.([0-9a-z]{16})$/;
const NAMESPACE = 'kube-system';

/** kube-apiserver remembers an accepted token this long. */
const CACHE_MS = 10_000;

/** For each simulated cluster, the bootstrap token Secrets that Talos has recorded in its manifest inventory. */
const inventories = new WeakMap<World, Set<string>>();

/** When each API server's cached acceptance of a token expires, by process instance and token. */
const caches = new WeakMap<ApiServer, Map<string, number>>();

/**
 * Creates the Secret for a control plane's bootstrap token if it is missing. Talos never updates or deletes one. Since
 * 1.13, Talos also records the Secrets that it has created, and never creates the same one twice.
 */
export function applyBootstrapManifest(world: World, machine: SimMachine): void {
  const token = machine.join.secrets.bootstrapToken;
  if (token === undefined || machine.plane === undefined) return;
  const name = bootstrapSecretName(token);
  const inventory = inventories.getOrInsertComputed(world, () => new Set());
  if (talosHas(machine.version, 'manifestInventory') && inventory.has(name)) return;
  const { storage } = world.kubernetes;
  if (storage.find(SECRETS, NAMESPACE, name) === undefined) {
    if (!isApiServerReady(world, machine)) {
      later(world, machine, [2_000, 2_000], () => applyBootstrapManifest(world, machine));
      return;
    }
    const id = { namespace: NAMESPACE, name };
    const uid = uidOf(`${name}/${storage.revision}`);
    const creationTimestamp = toTime(world.clock.now());
    const managedFields = [{ manager: 'talos', operation: 'Update' }];
    const metadata = { ...id, uid, resourceVersion: '', creationTimestamp, managedFields };
    SECRETS.create?.(world, { ...bootstrapSecret(token), metadata } as KubeObject);
    const object = { ...id, resource: SECRETS, key: keysFor(machine, SECRETS)[0] ?? IDENTITY };
    storage.atRest.set(etcdKeyOf(object), object);
  }
  inventory.add(name);
}

/**
 * Recreates missing bootstrap token Secrets after an etcd restore. Talos's manifest inventory is stored in etcd, so it
 * no longer lists the tokens that were added after the snapshot.
 */
export function reapplyBootstrapManifests(world: World): void {
  inventories.delete(world);
  for (const plane of world.planes().filter(({ isUp }) => isUp)) applyBootstrapManifest(world, plane);
}

/** Whether a bootstrap token has its Secret. */
export function hasBootstrapSecret(world: World, token: string): boolean {
  const [, id, secret] = TOKEN.exec(token) ?? [];
  const object = world.kubernetes.storage.find(SECRETS, NAMESPACE, `bootstrap-token-${id}`);
  if (object === undefined || secret === undefined) return false;
  const data = fieldOf(object, 'data') as Readonly<Record<string, string>>;
  return data['token-secret'] === btoa(secret) && data['usage-bootstrap-authentication'] === btoa('true');
}

/** The user of a bootstrap token at one API server; undefined if it refuses the token. */
export function bootstrapUser(world: World, { plane }: SimMachine, token: string): ApiUser | undefined {
  if (plane === undefined) return undefined;
  const cache = caches.getOrInsertComputed(plane.apiServer, () => new Map<string, number>());
  const [key, now] = [`${plane.apiServer.instance} ${token}`, world.clock.monotonic()];
  if (now >= (cache.get(key) ?? Number.NEGATIVE_INFINITY)) {
    if (!hasBootstrapSecret(world, token)) return undefined;
    cache.set(key, now + CACHE_MS * world.timing.pace);
  }
  return {
    name: `system:bootstrap:${token.slice(0, 6)}`,
    groups: ['system:bootstrappers', 'system:bootstrappers:nodes', 'system:authenticated'],
  };
}

/** Answers a TokenReview of a bootstrap token; undefined for any other request. */
export function reviewBootstrapToken(world: World, machine: SimMachine, request: ApiRequest): ApiReply | undefined {
  if (request.method !== 'POST' || !request.path.endsWith('/v1/tokenreviews')) return undefined;
  const token = (request.body as { spec?: { token?: string } } | undefined)?.spec?.token ?? '';
  if (!TOKEN.test(token)) return undefined;
  const status = { authenticated: bootstrapUser(world, machine, token) !== undefined };
  return { status: 201, body: { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', status } };
}
