import type { World } from '../world.ts';
import { resourceAt } from './registry.ts';
import type { Resource } from './resource.ts';

/** The resource and object that a request path refers to. */
export interface Route<W = World> {
  readonly resource: Resource<W>;
  readonly namespace: string | undefined;
  /** The object's name. Undefined if the path refers to a whole collection. */
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

/** Reads `/api/v1/...` or `/apis/GROUP/VERSION/...`; undefined for a path that leads to no resource. */
export function routeOf(path: string): Route | undefined {
  const known = routes.get(path);
  if (known !== undefined || routes.has(path)) return known;
  const route = readRoute(path, resourceAt);
  if (routes.size >= KEPT) routes.clear();
  routes.set(path, route);
  return route;
}

/** The size at which the cache of parsed paths is cleared. Clients request the same few paths repeatedly. */
const KEPT = 1_000;
const routes = new Map<string, Route | undefined>();

/** Reads a path, with the resources that `find` knows. */
export function readRoute<W>(
  path: string,
  find: (apiVersion: string, plural: string) => Resource<W> | undefined,
): Route<W> | undefined {
  const parts = path.split('/').slice(1).map(decoded);
  const isCore = parts[0] === 'api';
  if (!isCore && parts[0] !== 'apis') return undefined;
  const apiVersion = parts.slice(1, isCore ? 2 : 3).join('/');
  const rest = parts.slice(isCore ? 2 : 3);
  // `namespaces/x` is the Namespace object itself, while `namespaces/x/pods` is a resource inside it.
  const isInside = rest[0] === 'namespaces' && rest.length > 2 && rest[2] !== 'status' && rest[2] !== 'finalize';
  const [plural = '', name, subresource, more] = isInside ? rest.slice(2) : rest;
  const namespace = isInside ? rest[1] : undefined;
  const resource = more === undefined ? find(apiVersion, plural) : undefined;
  if (resource === undefined || (isInside && !resource.namespaced)) return undefined;
  // A namespaced object cannot be addressed without its namespace.
  if (name !== undefined && resource.namespaced && !isInside) return undefined;
  return { resource, namespace, name, subresource };
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
