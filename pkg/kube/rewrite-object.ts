import { isDeepStrictEqual } from 'node:util';
import type { KubeRequest } from './client.ts';
import { isKubeError, type KubeError } from './errors.ts';
import type { KubeObject } from './objects.ts';
import type { RewriteFailure } from './rewrite-progress.ts';
import { mayChange, type RewriteTarget } from './rewrite-target.ts';
import { resourcePath, type StoredResource } from './stored-resources.ts';

/** Sends a request within the rate limit, and retries transient failures. */
export type Send = <T>(request: KubeRequest) => Promise<T>;

type Cause = Pick<RewriteFailure, 'kind' | 'message'>;

/** Fields that the comparison ignores: the API server sets them on every write, or omits them from list items. */
const BOOKKEEPING = ['apiVersion', 'kind', 'metadata.resourceVersion', 'metadata.managedFields'];
const NAMED_FIELDS = 3;

/**
 * Re-encrypts one object with a no-op update, unless a dry run shows that the update would change its content. The
 * response to the real update is checked for changes too. The API server writes an unchanged object to etcd only if it
 * is not stored under the current write key.
 *
 * @throws {KubeError} if the API server or etcd is unavailable.
 */
export async function rewriteObject(
  send: Send,
  target: RewriteTarget,
  object: KubeObject,
  dryRun: boolean,
): Promise<RewriteFailure | undefined> {
  const { namespace, name } = object.metadata;
  let cause: Cause | undefined;
  try {
    if (dryRun || mayChange(target)) cause = await predictChange(send, target, object);
    if (!dryRun) cause ??= await store(send, target, object);
  } catch (error) {
    if (!isKubeError(error)) throw error;
    cause = await causeOf(error, () => read(send, target, object), object);
  }
  return cause && { resource: target.name, ...(namespace && { namespace }), name, ...cause };
}

/** Reports what an update would change, from a dry run, which also goes through admission, conversion and pruning. */
async function predictChange(send: Send, target: RewriteTarget, object: KubeObject): Promise<Cause | undefined> {
  const fields = changedFields(object, await update(send, target, object, true));
  if (fields !== undefined) return { message: `an update would change ${fields}${suspects(target)}` };
  for (const version of target.earlierVersions) {
    const earlier = { ...target, version };
    const before = await read(send, earlier, object);
    const lost = changedFields(before, await update(send, earlier, object, true));
    if (lost !== undefined) return { message: `storing it as ${target.version} would change ${lost} in ${version}` };
  }
  return undefined;
}

async function store(send: Send, target: RewriteTarget, object: KubeObject): Promise<Cause | undefined> {
  const after = await update(send, target, object, false);
  const wasStored = after.metadata?.resourceVersion !== object.metadata.resourceVersion;
  const fields = wasStored ? changedFields(object, after) : undefined;
  return fields === undefined
    ? undefined
    : { kind: 'Changed', message: `the update changed ${fields}${suspects(target)}` };
}

function suspects({ mutators }: RewriteTarget): string {
  return mutators.length === 0 ? '' : ` (mutating admission: ${mutators.join(', ')})`;
}

/**
 * Updates the object with an empty patch, because a PUT could round a 64-bit integer. Secrets have no such integers, so
 * they use a PUT, which is cheaper for the API server. The resource version makes either request fail after a
 * concurrent write, so that another writer's change is not mistaken for ours.
 */
function update(send: Send, resource: StoredResource, object: KubeObject, dryRun: boolean): Promise<KubeObject> {
  const { metadata } = object;
  const emptyPatch = { metadata: { resourceVersion: metadata.resourceVersion } };
  return send({
    ...(resource.name === 'secrets'
      ? { method: 'PUT', body: object, contentType: 'application/json' }
      : { method: 'PATCH', body: emptyPatch, contentType: 'application/merge-patch+json' }),
    path: resourcePath(resource, metadata),
    query: { fieldValidation: 'Ignore', ...(dryRun && { dryRun: 'All' }) },
    doing: `rewrite ${resource.name} ${fullName(metadata)}`,
  });
}

function read(send: Send, resource: StoredResource, { metadata }: KubeObject): Promise<KubeObject> {
  const path = resourcePath(resource, metadata);
  return send({ method: 'GET', path, doing: `read ${resource.name} ${fullName(metadata)}` });
}

function fullName({ namespace, name }: KubeObject['metadata']): string {
  return namespace ? `${namespace}/${name}` : name;
}

/**
 * Converts the error of an update to the failure to report. Returns `undefined` if someone else has deleted or written
 * the object since it was listed, because it then needs no rewrite.
 */
async function causeOf(
  error: KubeError,
  readAgain: () => Promise<KubeObject>,
  { metadata }: KubeObject,
): Promise<Cause | undefined> {
  const { kind, status, found } = error;
  if (status !== 404 && kind !== 'conflict') {
    if (!isAboutObject(error)) throw error;
    return { ...(isUnreadable(error) && { kind: 'Unreadable' }), message: found };
  }
  // A 404 does not always mean that the object is gone: the API server also returns it if only the namespace is.
  const isOrphan = metadata.namespace !== undefined && found.includes(`namespaces "${metadata.namespace}" not found`);
  if (status === 404 && !isOrphan) return undefined;
  try {
    if ((await readAgain()).metadata.resourceVersion !== metadata.resourceVersion) return undefined;
  } catch (again) {
    if (isKubeError(again) && again.status === 404) return undefined;
    throw again;
  }
  return {
    message: isOrphan ? `its namespace no longer exists; create the namespace ${metadata.namespace} again` : found,
  };
}

/** Distinguishes a rejection of this object from an outage of the API server or etcd. */
function isAboutObject({ kind, status, found }: KubeError): boolean {
  if (kind === 'server-error') return status === 500 && !/etcdserver: (?!request is too large)/.test(found);
  return ['forbidden', 'invalid', 'webhook'].includes(kind);
}

/** Whether the API server could not decrypt or convert a stored object. */
export function isUnreadable({ reason, found }: KubeError): boolean {
  return reason === 'StorageReadError' || /unable to transform|not transformable|conversion webhook/.test(found);
}

/** The paths, never the values, of the first fields that differ. */
function changedFields(before: KubeObject, after: KubeObject): string | undefined {
  const paths = differences(before, after, '');
  if (paths.length === 0) return undefined;
  const more = paths.length > NAMED_FIELDS ? ` and ${paths.length - NAMED_FIELDS} more` : '';
  return `${paths.slice(0, NAMED_FIELDS).join(', ')}${more}`;
}

function differences(before: unknown, after: unknown, path: string): string[] {
  if (BOOKKEEPING.includes(path)) return [];
  if (!isMapping(before) || !isMapping(after)) return isDeepStrictEqual(before, after) ? [] : [path];
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].flatMap((name) => differences(before[name], after[name], path === '' ? name : `${path}.${name}`));
}

function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
