import type { Clock } from '../clock/index.ts';
import type { KubeClient } from './client.ts';
import { isKubeError, type KubeError } from './errors.ts';
import type { KubeObject } from './objects.ts';
import { moveTo, type RewriteFailure, type RewriteProgress, startingPoint, tally } from './rewrite-progress.ts';
import { resolveResources, resourcePath, type StoredResource } from './stored-resources.ts';

/** One slice of a rewrite. */
export interface RewriteOptions {
  /** Entries of an EncryptionConfiguration, wildcards included. */
  readonly resources: readonly string[];
  /** The result of the previous slice. */
  readonly progress?: RewriteProgress | undefined;
  readonly clock: Clock;
  /** No further object is started after this time. Default 10,000. */
  readonly budgetMs?: number | undefined;
  /** Requests in flight. Default 16. */
  readonly concurrency?: number | undefined;
  /** Default 1,000. */
  readonly maxPerSecond?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface Slice extends RewriteOptions {
  readonly client: KubeClient;
  readonly endsAt: number;
  /** When the rate limit allows the next request. */
  nextRequestAt: number;
}

/** A page of a list, or the Status of a 410. */
interface Page {
  readonly code?: number;
  readonly metadata?: { readonly continue?: string };
  readonly items?: readonly KubeObject[] | null;
}

const PAGE_SIZE = 500;
const ATTEMPTS = 5;
const FIRST_BACKOFF_MS = 100;
const LONGEST_BACKOFF_MS = 8_000;

/**
 * Makes the API server store objects again under its current write key, for a bounded time. Repeating a slice is
 * harmless.
 *
 * Each object gets an empty patch, which the API server stores only if the object is under another key. Unlike a PUT,
 * it cannot overwrite a concurrent change or round a 64-bit integer, and only metadata leaves the server.
 *
 * @throws {KubeError} if the API server is unavailable. Call again with the same progress.
 */
export async function rewriteSlice(client: KubeClient, options: RewriteOptions): Promise<RewriteProgress> {
  const { clock, signal, concurrency = 1, maxPerSecond = 1 } = options;
  if (!(concurrency >= 1 && maxPerSecond > 0)) throw new RangeError('concurrency and maxPerSecond must be positive');
  const resources = await resolveResources(client, options.resources, { signal });
  let progress = await startingPoint(client, resources, options);
  const endsAt = clock.monotonic() + (options.budgetMs ?? 10_000);
  const slice: Slice = { ...options, client, endsAt, nextRequestAt: clock.monotonic() };
  do {
    const index = resources.findIndex(({ name }) => name === progress.resource);
    const resource = resources[index];
    if (resource === undefined) break;
    progress = await rewritePage(slice, resource, progress);
    if (progress.continue === undefined) progress = moveTo(progress, resources[index + 1]);
  } while (hasTime(slice));
  return progress;
}

function hasTime({ clock, nextRequestAt, endsAt }: Slice): boolean {
  return Math.max(clock.monotonic(), nextRequestAt) < endsAt;
}

/** A position is the token of a page and, after a space, the UID of the last object done in it. None means finished. */
async function rewritePage(
  slice: Slice,
  resource: StoredResource,
  progress: RewriteProgress,
): Promise<RewriteProgress> {
  const [token = '', lastUid] = (progress.continue ?? '').split(' ');
  let page: Page;
  try {
    page = await readPage(slice, resource, token, PAGE_SIZE);
  } catch (error) {
    return { ...tally(progress, 0, listFailures(resource, error)), continue: undefined };
  }
  // A 410 carries a token that continues from the same key at the newest revision. Objects created behind that key
  // are under the new key already. Without such a token the resource starts again.
  if (page.code === 410) return { ...progress, continue: page.metadata?.continue ?? '' };

  const items = page.items ?? [];
  const pending = items.slice(items.findIndex(({ metadata }) => metadata.uid === lastUid) + 1);
  const { count, failures } = await rewriteObjects(slice, resource, pending);
  const position = count < pending.length ? `${token} ${pending[count - 1]?.metadata.uid}` : page.metadata?.continue;
  return { ...tally(progress, count - failures.length, failures), continue: position || undefined };
}

async function readPage(slice: Slice, resource: StoredResource, token: string, limit: number): Promise<Page> {
  try {
    return await withRetries(slice, () =>
      slice.client.request<Page>({
        method: 'GET',
        path: resourcePath(resource),
        query: { limit, continue: token || undefined },
        reply: 'metadata',
        alsoAccept: [410],
        doing: `list ${resource.name}`,
        signal: slice.signal,
      }),
    );
  } catch (error) {
    if (isKubeError(error, 'expired')) return { code: 410 };
    if (isKubeError(error, 'too-large') && limit > 1) return readPage(slice, resource, token, Math.ceil(limit / 5));
    throw error;
  }
}

/** One unreadable object fails the whole list. The API server names it by its etcd key. */
function listFailures(resource: StoredResource, error: unknown): RewriteFailure[] {
  if (isKubeError(error, 'discovery') && error.status === 404) return [];
  if (!isKubeError(error) || !isUnreadable(error)) throw error;
  const text = [error.found, ...error.causes.map(({ field }) => field)].join(' ');
  const keys = new Set(text.match(/\/registry\/[^\s"\\,]*[^\s"\\,:]/g));
  const failure = { resource: resource.name, message: error.found };
  if (keys.size === 0) return [failure];
  return [...keys].map((key) => {
    const [namespace, name] = key.split('/').slice(-2);
    return { ...failure, ...(resource.namespaced && { namespace }), name };
  });
}

function isUnreadable({ reason, found }: KubeError): boolean {
  return reason === 'StorageReadError' || /unable to transform|not transformable|conversion webhook/.test(found);
}

/** Rewrites the first `count` objects: at least one, then as many as the budget allows. */
async function rewriteObjects(
  slice: Slice,
  resource: StoredResource,
  objects: readonly KubeObject[],
): Promise<{ count: number; failures: RewriteFailure[] }> {
  const failures: RewriteFailure[] = [];
  const errors: unknown[] = [];
  let count = 0;
  async function work(): Promise<void> {
    while (errors.length === 0 && (count === 0 || hasTime(slice))) {
      const object = objects[count];
      if (object === undefined) return;
      count += 1;
      const failure = await rewriteObject(slice, resource, object);
      if (failure !== undefined) failures.push(failure);
    }
  }
  // Every worker is awaited, so that no request is in flight after the slice has ended.
  await Promise.all(Array.from({ length: slice.concurrency ?? 16 }, () => work().catch((error) => errors.push(error))));
  if (errors.length > 0) throw errors[0];
  return { count, failures };
}

async function rewriteObject(
  slice: Slice,
  resource: StoredResource,
  { metadata }: KubeObject,
): Promise<RewriteFailure | undefined> {
  const { namespace, name } = metadata;
  try {
    await withRetries(slice, () =>
      slice.client.request({
        method: 'PATCH',
        path: resourcePath(resource, metadata),
        query: { fieldValidation: 'Ignore' },
        body: {},
        contentType: 'application/merge-patch+json',
        reply: 'object-metadata',
        doing: `rewrite ${resource.name} ${namespace ? `${namespace}/` : ''}${name}`,
        signal: slice.signal,
      }),
    );
    return undefined;
  } catch (error) {
    if (isKubeError(error) && error.status === 404) return undefined;
    if (!isKubeError(error) || !isAboutObject(error)) throw error;
    return { resource: resource.name, ...(namespace && { namespace }), name, message: error.found };
  }
}

/** Tells a refusal of this object from an API server or etcd that is unavailable. */
function isAboutObject({ kind, status, found }: KubeError): boolean {
  if (kind === 'server-error') return status === 500 && !/etcdserver: (?!request is too large)/.test(found);
  return ['forbidden', 'invalid', 'webhook', 'conflict'].includes(kind);
}

/** Applies the rate limit. A 429 delays every worker, not only the one that got it. */
async function withRetries<T>(slice: Slice, call: () => Promise<T>): Promise<T> {
  const { clock, signal } = slice;
  for (let attempt = 1; ; attempt += 1) {
    const waitMs = Math.max(0, slice.nextRequestAt - clock.monotonic());
    slice.nextRequestAt = clock.monotonic() + waitMs + 1_000 / (slice.maxPerSecond ?? 1_000);
    if (waitMs >= 1) await clock.sleep(waitMs, signal);
    try {
      return await call();
    } catch (error) {
      if (!isKubeError(error, 'too-many-requests', 'conflict', 'server-error') || attempt === ATTEMPTS) throw error;
      const backoffMs = Math.min(error.retryAfterMs ?? FIRST_BACKOFF_MS * 2 ** (attempt - 1), LONGEST_BACKOFF_MS);
      if (error.status === 429) slice.nextRequestAt = Math.max(slice.nextRequestAt, clock.monotonic() + backoffMs);
      else await clock.sleep(backoffMs, signal);
    }
  }
}
