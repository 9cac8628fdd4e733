import type { KubeObject } from '../../../pkg/kube/index.ts';
import type { World } from '../world.ts';
import { type ApiReply, type ApiRequest, failure } from './request.ts';

/** One column of what `kubectl get` prints; `wide` ones only with `-o wide`. */
export interface Column {
  readonly name: string;
  readonly type: 'string' | 'integer';
  readonly isName?: boolean;
  readonly wide?: boolean;
  /** Returns the column's value for an object. `now` is in milliseconds since the epoch. */
  value(object: KubeObject, now: number): string | number;
}

/** A validated update, with the object before and after it. */
export interface Write {
  readonly before: KubeObject;
  readonly after: KubeObject;
}

/** How an object is to be deleted. */
export interface Removal {
  readonly object: KubeObject;
  /** Whether to delete the object at once, with no grace period. */
  readonly force: boolean;
}

/** One API resource: its names, how to list its objects, and how writes change the simulation. */
export interface Resource {
  /** The API group. Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly singular: string;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly shortNames: readonly string[];
  readonly categories?: readonly string[];
  /** The fields that field selectors support, besides name and namespace. */
  readonly fields?: readonly string[];
  readonly columns: readonly Column[];
  /** Every object as it is now, in any order. */
  list(world: World): readonly KubeObject[];
  /** Finds one object by name. Defined only if that is cheaper than listing all objects. */
  find?(world: World, name: string): KubeObject | undefined;
  /** Stores a new object. Returns a reply only if it rejects the object. */
  create?(world: World, object: KubeObject): ApiReply | undefined;
  update?(world: World, write: Write): ApiReply | undefined;
  remove?(world: World, removal: Removal): ApiReply | undefined;
  /** The subresources, by the last segment of their path. */
  readonly subresources?: Readonly<Record<string, Subresource>>;
}

/** A subresource, such as a pod's eviction. */
export interface Subresource {
  readonly kind: string;
  readonly group?: string;
  readonly version?: string;
  readonly verbs: readonly string[];
  serve(world: World, object: KubeObject, request: ApiRequest): ApiReply;
}

/** The `apiVersion` of a resource, such as `v1` or `apps/v1`. */
export function apiVersionOf({ group, version }: Pick<Resource, 'group' | 'version'>): string {
  return group === '' ? version : `${group}/${version}`;
}

/** The plural name of a resource with its group, such as `nodes` or `deployments.apps`. */
export function qualifiedName({ group, plural }: Resource): string {
  return group === '' ? plural : `${plural}.${group}`;
}

/** The 404 reply for a missing object. */
export function notFound(resource: Resource, name: string): ApiReply {
  const { group, plural } = resource;
  const message = `${qualifiedName(resource)} "${name}" not found`;
  return failure(404, 'NotFound', message, { name, kind: plural, ...(group === '' ? {} : { group }) });
}

/** The 409 reply for a write whose precondition fails. */
export function conflict(resource: Resource, name: string, why: string): ApiReply {
  const { group, plural } = resource;
  const message = `Operation cannot be fulfilled on ${qualifiedName(resource)} "${name}": ${why}`;
  return failure(409, 'Conflict', message, { name, kind: plural, ...(group === '' ? {} : { group }) });
}

const REASONS = [
  ['Required value', 'FieldValueRequired'],
  ['Forbidden', 'FieldValueForbidden'],
] as const;

/** The 422 reply for an invalid field. */
export function invalid(resource: Resource, name: string, field: string, why: string): ApiReply {
  const reason = REASONS.find(([begin]) => why.startsWith(begin))?.[1] ?? 'FieldValueInvalid';
  const { group, kind } = resource;
  const message = `${group === '' ? kind : `${kind}.${group}`} "${name}" is invalid: ${field}: ${why}`;
  const named = name === '' ? {} : { name };
  const causes = [{ reason, message: why, field }];
  return failure(422, 'Invalid', message, { ...named, kind, ...(group === '' ? {} : { group }), causes });
}
