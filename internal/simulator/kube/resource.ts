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

/** The object to store, or the reply that refuses it. */
export type Admitted = { readonly object: KubeObject } | { readonly refusal: ApiReply };

/** What is known about a create or an update before it is stored. */
export interface Attempt {
  readonly before?: KubeObject;
  readonly request: ApiRequest;
  readonly subresource?: string | undefined;
}

/** The names and columns of an API resource. */
export interface ResourceType {
  /** The API group. Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly singular: string;
  readonly kind: string;
  readonly namespaced: boolean;
  /** Whether a CRD defines it. */
  readonly isCustom?: boolean;
  readonly shortNames: readonly string[];
  readonly categories?: readonly string[];
  /** The fields that field selectors support, besides name and namespace. */
  readonly fields?: readonly string[];
  readonly columns: readonly Column[];
}

/** One API resource: how to list its objects, and how writes change the world `W` that holds them. */
export interface Resource<W = World> extends ResourceType {
  /** Defaults and validates an object. A dry run calls it too. */
  prepare?(object: KubeObject, attempt: Attempt): Admitted;
  /** Every object as it is now, in any order. */
  list(world: W): readonly KubeObject[];
  /** Finds one object by name. Defined only if that is cheaper than listing all objects. */
  find?(world: W, name: string): KubeObject | undefined;
  /** Stores a new object. Returns a reply only if it rejects the object. */
  create?(world: W, object: KubeObject): ApiReply | undefined;
  update?(world: W, write: Write): ApiReply | undefined;
  remove?(world: W, removal: Removal): ApiReply | undefined;
  /** The subresources, by the last segment of their path. */
  readonly subresources?: Readonly<Record<string, Subresource<W>>>;
}

/** A subresource, such as a pod's eviction. */
export interface Subresource<W = World> {
  readonly kind: string;
  readonly group?: string;
  readonly version?: string;
  readonly verbs: readonly string[];
  serve(world: W, object: KubeObject, request: ApiRequest): ApiReply;
}

/** The `apiVersion` of a resource, such as `v1` or `apps/v1`. */
export function apiVersionOf({ group, version }: Pick<Resource, 'group' | 'version'>): string {
  return group === '' ? version : `${group}/${version}`;
}

/** The plural name of a resource with its group, such as `nodes` or `deployments.apps`. */
export function qualifiedName({ group, plural }: ResourceType): string {
  return group === '' ? plural : `${plural}.${group}`;
}

/** The 404 reply for a missing object. */
export function notFound(resource: ResourceType, name: string): ApiReply {
  const { group, plural } = resource;
  const message = `${qualifiedName(resource)} "${name}" not found`;
  return failure(404, 'NotFound', message, { name, kind: plural, ...(group === '' ? {} : { group }) });
}

/** The 409 reply for a write whose precondition fails. */
export function conflict(resource: ResourceType, name: string, why: string): ApiReply {
  const { group, plural } = resource;
  const message = `Operation cannot be fulfilled on ${qualifiedName(resource)} "${name}": ${why}`;
  return failure(409, 'Conflict', message, { name, kind: plural, ...(group === '' ? {} : { group }) });
}

const REASONS = [
  ['Required value', 'FieldValueRequired'],
  ['Forbidden', 'FieldValueForbidden'],
] as const;

/** The 422 reply for an invalid field. */
export function invalid(resource: ResourceType, name: string, field: string, why: string): ApiReply {
  const reason = REASONS.find(([begin]) => why.startsWith(begin))?.[1] ?? 'FieldValueInvalid';
  const { group, kind } = resource;
  const message = `${group === '' ? kind : `${kind}.${group}`} "${name}" is invalid: ${field}: ${why}`;
  const named = name === '' ? {} : { name };
  const causes = [{ reason, message: why, field }];
  return failure(422, 'Invalid', message, { ...named, kind, ...(group === '' ? {} : { group }), causes });
}
