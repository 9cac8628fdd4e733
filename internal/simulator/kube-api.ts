import { isApiServerReady, reachesEtcd } from './api-server-health.ts';
import { reviewBootstrapToken } from './bootstrap-tokens.ts';
import { hasSyncedSecrets } from './encryption.ts';
import { encryptWritten, refuseUnreadable } from './kube/at-rest.ts';
import { discover } from './kube/discovery.ts';
import { type ApiReply, type ApiRequest, failure, notServed } from './kube/request.ts';
import { type Route, routeOf } from './kube/route.ts';
import { once } from './kube/shared.ts';
import { create, list, read, remove, type Target } from './kube/verbs.ts';
import { plainView, type View } from './kube/view.ts';
import { patch, replace } from './kube/writes.ts';
import type { SimMachine } from './machine.ts';
import { answerWithKeys } from './server-keys.ts';
import type { World } from './world.ts';

/**
 * Handles a request as the API server on `machine` would. `view` defaults to reading the simulation directly. If etcd
 * is unreachable, everything but the health checks returns 500.
 */
export function answer(
  world: World,
  machine: SimMachine,
  request: ApiRequest,
  view: View = plainView(world),
): ApiReply {
  // Handle health checks. The prefix test saves the regex match for most paths, which start with /api.
  if (!request.path.startsWith('/api') && HEALTH.test(request.path)) return health(world, machine, request);
  if (!reachesEtcd(world, machine)) return failure(500, 'InternalError', 'etcdserver: request timed out');
  const keyed = reviewBootstrapToken(world, machine, request) ?? answerWithKeys(world, machine, request);
  if (keyed !== undefined) return keyed;
  const route = routeOf(request.path);
  if (route === undefined) return (request.method === 'GET' ? discover(request.path) : undefined) ?? notServed();
  const refusal = request.method === 'POST' ? undefined : refuseUnreadable(world, machine, route);
  const reply = refusal ?? answerRoute(world, view, request, route);
  encryptWritten(world, machine, { route, request, reply });
  return reply;
}

const HEALTH = /^\/(readyz|livez|healthz)(\/[a-z-]+)?$/;

/** Handles a request for a resource or one of its objects. */
export function answerRoute(
  world: World,
  view: View,
  request: ApiRequest,
  { resource, namespace, name, subresource }: Route,
): ApiReply {
  const hasNamespace = (each: string): boolean => world.kubernetes.rootCas.has(each);
  const target = { world, view, resource, namespace, name: name ?? '', request, hasNamespace };
  return subresource === undefined ? answerVerb(target) : answerBelow(target, subresource);
}

/** Handles a request by its method. An empty name addresses the collection. */
export function answerVerb(target: Target): ApiReply {
  const { method } = target.request;
  if (target.name === '') {
    if (method === 'GET') return list(target);
    return method === 'POST' ? create(target) : noSuchMethod();
  }
  switch (method) {
    case 'GET':
      return read(target);
    case 'PUT':
      return replace(target);
    case 'PATCH':
      return patch(target);
    case 'DELETE':
      return remove(target);
    default:
      return noSuchMethod();
  }
}

function noSuchMethod(): ApiReply {
  return failure(405, 'MethodNotAllowed', 'the server does not allow this method on the requested resource', {});
}

function answerBelow(target: Target, subresource: string): ApiReply {
  const { world, resource, request } = target;
  const below = resource.subresources?.[subresource];
  if (below === undefined) return notServed();
  const found = read(target);
  if (found.status !== 200) return found;
  if (request.method !== 'POST') return noSuchMethod();
  return below.serve(world, found.body as Parameters<typeof below.serve>[1], request);
}

/** Handles a health check. Returns `ok`, or one line for each check if `verbose` is set or a check fails. */
function health(world: World, machine: SimMachine, { path, query }: ApiRequest): ApiReply {
  const isUnsynced = reachesEtcd(world, machine) && !hasSyncedSecrets(world, machine);
  if (isUnsynced && path === '/readyz') return UNSYNCED;
  const ok = path.endsWith('/ping') || isUnsynced || isApiServerReady(world, machine);
  if (ok && query.verbose === undefined) return { status: 200, body: 'ok' };
  return ok ? passed(path) : failed(path);
}

const UNSYNCED: ApiReply = {
  status: 500,
  body: '[+]ping ok\n[+]etcd ok\n[-]informer-sync failed: reason withheld\nreadyz check failed\n',
};

const passed = once((path): ApiReply => {
  return { status: 200, body: `[+]ping ok\n[+]etcd ok\n${checkOf(path)} check passed\n` };
});

const failed = once((path): ApiReply => {
  return { status: 500, body: `[+]ping ok\n[-]etcd failed: reason withheld\n${checkOf(path)} check failed\n` };
});

/** The name of a health endpoint, such as `readyz` for `/readyz/ping`. */
function checkOf(path: string): string {
  return path.split('/')[1] ?? '';
}

export { type ApiReply, type ApiRequest, failure } from './kube/request.ts';
