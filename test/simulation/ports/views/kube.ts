import { withoutStack } from '../../../../internal/simulator/without-stack.ts';
import { type KubeClient, KubeError, type KubeErrorKind, type KubeRequest } from '../../../../pkg/kube/index.ts';
import { isRead, KUBE_DEADLINE_MS } from '../kube-client.ts';
import { delay, slowly, type Viewer } from './delay.ts';
import type { ViewFault } from './view-faults.ts';

type KubeView = Extract<ViewFault, { what: 'kube-view' }>;

/** One client's connection to its API server, and the server's state for that client. */
interface Link extends Viewer {
  readonly client: KubeClient;
  /** The remaining pages of lists, by continue token. */
  readonly snapshots: Map<string, Snapshot>;
  readonly cache: Map<string, unknown>;
  tokens: number;
  /** When the client was last throttled, in virtual milliseconds. */
  throttledAt: number | undefined;
}

interface Snapshot {
  readonly list: { readonly metadata: object; readonly items: readonly unknown[] };
  readonly expires: boolean;
}

interface Versioned {
  readonly metadata?: { readonly resourceVersion?: string };
}

/** The requests that a kind of fault applies to, and how it changes them. */
interface Kind {
  readonly fits: (request: KubeRequest) => boolean;
  readonly answer: (link: Link, request: KubeRequest) => Promise<unknown>;
}

const RETRY_AFTER_MS = 8_000;

/** The prefix that makes a resource version opaque instead of numeric. */
const OPAQUE = 'v-';

const isList = ({ query }: KubeRequest): boolean => query?.limit !== undefined;
const isWrite = (request: KubeRequest): boolean => !isRead(request);

const KINDS: Readonly<Record<KubeView['is'], Kind>> = {
  throttled: {
    fits: isRead,
    async answer(link, request) {
      link.throttledAt = link.world.clock.monotonic();
      throw fail(link, request, 'too-many-requests');
    },
  },
  hung: {
    fits: isRead,
    async answer(link, request) {
      await delay(link, request.deadlineMs ?? KUBE_DEADLINE_MS);
      throw fail(link, request, 'timeout');
    },
  },
  slow: {
    fits: isRead,
    answer: (link, request) => slowly(link, link.client.request(request), request.deadlineMs ?? KUBE_DEADLINE_MS),
  },
  paged: { fits: isList, answer: paging({ expires: false }) },
  expired: { fits: isList, answer: paging({ expires: true }) },
  cached: {
    fits: isList,
    async answer({ client, cache }, request) {
      const live = await client.request(request);
      if (request.query?.resourceVersion !== '0') return live;
      const key = JSON.stringify([request.path, request.query]);
      if (!cache.has(key)) cache.set(key, live);
      return cache.get(key);
    },
  },
  invalid: { fits: isWrite, answer: refusing('invalid') },
  webhook: { fits: isWrite, answer: refusing('webhook') },
  mutated: {
    fits: ({ method }) => method === 'PATCH' || method === 'PUT',
    answer: ({ client }, request) => client.request({ ...request, body: { ...(request.body as object), spec: {} } }),
  },
  'server-error': { fits: () => true, answer: refusing('server-error') },
  forbidden: { fits: () => true, answer: refusing('forbidden') },
  opaque: {
    fits: (request) => isRead(request) && !isList(request) && request.reply !== 'text',
    answer: async ({ client }, request) => withVersion(await client.request(request), (version) => OPAQUE + version),
  },
};

/** Wraps a Kubernetes client so that its responses can be late, partial or errors (see `ViewFault`). */
export function withKubeViews(viewer: Viewer, client: KubeClient): KubeClient {
  const link: Link = { ...viewer, client, snapshots: new Map(), cache: new Map(), tokens: 0, throttledAt: undefined };
  const { hostname } = new URL(client.server);

  async function answer(asked: KubeRequest): Promise<unknown> {
    if (viewer.process.isDead) return client.request(asked);
    noteImpatience(link, hostname);
    const token = asked.query?.continue;
    if (token !== undefined) return nextPage(link, asked, String(token));
    const request = { ...asked, body: withVersion(asked.body, (version) => version.replace(OPAQUE, '')) };
    const fits = (each: ViewFault): each is KubeView => each.what === 'kube-view' && KINDS[each.is].fits(request);
    const fault = viewer.views.meet(hostname, `${request.method} ${request.path}`, fits);
    return fault === undefined ? client.request(request) : KINDS[fault.is].answer(link, request);
  }

  return { ...client, request: answer as KubeClient['request'] };
}

/**
 * Logs a request that is sent before Retry-After has passed. Requests from the reconcile that got the 429 are exempt,
 * because they may already have been in flight.
 */
function noteImpatience({ throttledAt, process, world, faults }: Link, address: string): void {
  if (throttledAt === undefined || process.lookBeganAt <= throttledAt) return;
  if (world.clock.monotonic() < throttledAt + RETRY_AFTER_MS) faults.log.askedTooSoon.push(address);
}

function fail({ client: { server } }: Link, { doing }: KubeRequest, kind: KubeErrorKind): KubeError {
  const retryAfterMs = kind === 'too-many-requests' ? RETRY_AFTER_MS : undefined;
  return withoutStack(
    () => new KubeError({ kind, server, doing, retryAfterMs, found: 'injected', outcome: 'not-done' }),
  );
}

function refusing(kind: KubeErrorKind): Kind['answer'] {
  return (link, request) => Promise.reject(fail(link, request, kind));
}

function paging({ expires }: Pick<Snapshot, 'expires'>): Kind['answer'] {
  return async (link, request) => firstPage(link, { list: await link.client.request(request), expires });
}

function firstPage(link: Link, { list, expires }: Snapshot): unknown {
  const [first, ...rest] = list.items;
  if (rest.length === 0) return list;
  link.tokens += 1;
  const token = String(link.tokens);
  link.snapshots.set(token, { list: { ...list, items: rest }, expires });
  return { ...list, metadata: { ...list.metadata, continue: token }, items: [first] };
}

function nextPage(link: Link, request: KubeRequest, token: string): unknown {
  const left = link.snapshots.get(token);
  link.snapshots.delete(token);
  if (left === undefined || (left.expires && left.list.items.length === 1)) throw fail(link, request, 'expired');
  return firstPage(link, left);
}

function withVersion(object: unknown, change: (version: string) => string): unknown {
  const { metadata } = (object ?? {}) as Versioned;
  if (metadata?.resourceVersion === undefined) return object;
  return { ...(object as object), metadata: { ...metadata, resourceVersion: change(metadata.resourceVersion) } };
}
