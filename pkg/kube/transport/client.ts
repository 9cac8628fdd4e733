import type { Duplex } from 'node:stream';
import type { Clock } from '../../clock/index.ts';
import { createSystemClock } from '../../clock/index.ts';
import type { ProxySetting } from '../../net/index.ts';
import type { Certificate, PrivateKeyPem, Secret } from '../../pki/index.ts';
import { type Binding, createAgent } from './connect.ts';
import { isKubeError } from './errors.ts';
import { exchange } from './exchange.ts';
import { identityFor } from './identity.ts';
import { forwardPort, type PodPort } from './port-forward.ts';
import { readReply } from './reply.ts';
import { createTurns } from './turns.ts';
import { watchOver } from './watch.ts';

/** How a client authenticates. */
export type Credentials =
  | {
      readonly kind: 'certificate';
      readonly certificate: Certificate;
      /** Intermediate CAs to send after the client certificate, if the server does not trust its issuer directly. */
      readonly intermediates?: readonly Certificate[] | undefined;
      readonly key: PrivateKeyPem;
    }
  | { readonly kind: 'token'; readonly token: Secret<'bearer-token'> }
  | {
      /**
       * Credentials from another program or a file. They are requested before each use, and their source caches them.
       */
      readonly kind: 'plugin';
      readonly name: string;
      resolve(): Promise<ResolvedCredentials>;
      /** Whether `resolve` may wait for a person. A call's default deadline then starts after it. */
      readonly mayPrompt?: boolean;
      /** Called when the server has rejected the credentials. */
      onRejected?(): void;
    }
  | { readonly kind: 'anonymous' };

/** What a credential plugin returns: a certificate, a token, or both. */
export interface ResolvedCredentials {
  readonly certificatePem?: string | undefined;
  readonly key?: PrivateKeyPem | undefined;
  readonly token?: Secret<'bearer-token'> | undefined;
}

/** The settings of a client. They are fixed for its lifetime. */
export interface KubeClientOptions extends ProxySetting {
  /** One API server, as `https://host:port`. Ichor checks each node separately, so this is a node's own address. */
  readonly server: string;
  /** The CAs that may have signed the server's certificate. During a rotation: the old one and the new one. */
  readonly trust: readonly Certificate[];
  readonly credentials: Credentials;
  /** The name to verify the server's certificate against, if it differs from the host of `server`. */
  readonly serverName?: string | undefined;
  /** Opens each connection in place of TCP and the proxy. The server is verified inside it as usual. */
  readonly tunnel?: Binding['tunnel'];
  /** Timeout for one call in ms, including connecting. It is renewed while a reply keeps arriving. Default 30,000. */
  readonly deadlineMs?: number | undefined;
  /** Timeout for connecting and completing the TLS handshake, in ms. Default 5,000. */
  readonly connectDeadlineMs?: number | undefined;
  /** Maximum reply size in bytes. Default 32 MiB. */
  readonly maxReplyBytes?: number | undefined;
  /** Maximum number of pooled connections. Default 16, because more did not increase throughput. */
  readonly maxConnections?: number | undefined;
  /** Called with a name for the server when a call begins. The result is disposed of when the call ends. */
  readonly onCall?: ((peer: string) => Disposable | undefined) | undefined;
  readonly clock?: Clock | undefined;
}

/**
 * The content type of a body. It is always explicit, because an API server treats the same bytes differently for each.
 */
export type ContentType =
  | 'application/json'
  | 'application/merge-patch+json'
  | 'application/json-patch+json'
  | 'application/strategic-merge-patch+json'
  | 'application/apply-patch+yaml';

/** A value of one query parameter; `undefined` leaves it out. */
export type QueryValue = string | number | boolean | undefined;

/** One request to the API server. */
export interface KubeRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Absolute path without query, its parts already escaped; see `pathOf`. */
  readonly path: string;
  readonly query?: Readonly<Record<string, QueryValue>> | undefined;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Required with a body; a patch has no default type. */
  readonly contentType?: ContentType | undefined;
  /** `text` returns the raw body (health checks). `metadata` (lists) and `object-metadata` omit spec and data. */
  readonly reply?: 'json' | 'text' | 'metadata' | 'object-metadata' | undefined;
  /** Statuses besides 2xx whose body is returned instead of thrown, such as the 500 of a health check. */
  readonly alsoAccept?: readonly number[] | undefined;
  /** The action for error messages, worded to follow "could not": `list the nodes`. */
  readonly doing: string;
  /** Use a new TLS connection for this call. An open connection is never verified again, so trust checks need this. */
  readonly fresh?: boolean | undefined;
  readonly deadlineMs?: number | undefined;
  readonly maxReplyBytes?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The options that the helpers in this package take as their last argument. */
export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  readonly fresh?: boolean | undefined;
  readonly deadlineMs?: number | undefined;
}

/** A watch on a list. */
export interface WatchRequest {
  readonly path: string;
  readonly query?: Readonly<Record<string, QueryValue>> | undefined;
  /** The resource version of the caller's list. The watch yields the events after it. */
  readonly resourceVersion: string;
  readonly doing: string;
  /** The watch fails with `timeout` if the server sends nothing for this many ms. Default 90,000. */
  readonly idleMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** One event of a watch. A bookmark carries only a resource version. */
export interface WatchEvent<T> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';
  readonly object: T;
}

/**
 * A client for exactly one API server. It sends JSON over pooled TLS connections, sets a deadline on every call and
 * never retries. Each failure is a KubeError that says whether the request may have taken effect.
 */
export interface KubeClient {
  /** The API server's URL, as `https://host:port`. */
  readonly server: string;
  /**
   * Sends one request. `T` is the expected reply type. Fields that it does not declare are preserved. A DELETE that
   * names no object is not sent, and fails with a TypeError.
   */
  request<T = unknown>(request: KubeRequest): Promise<T>;
  /** Events until the server ends the watch, the signal aborts or an error is thrown (`expired`: list again). */
  watch<T>(request: WatchRequest): AsyncIterable<WatchEvent<T>>;
  /** Connects to a port of a pod. The signal cancels the attempt; the caller destroys the stream. */
  forwardPort?(target: PodPort, signal: AbortSignal): Promise<Duplex>;
  /** Closes every connection. Calls in flight fail. */
  close(): void;
}

const DEADLINE_MS = 30_000;
const CONNECT_DEADLINE_MS = 5_000;
const MAX_REPLY_BYTES = 32 * 1024 * 1024;
const MAX_CONNECTIONS = 16;

/**
 * A client of the one API server in `options`. Opens nothing before the first call.
 * Throws a TypeError for a server that is not `https://host:port` and for an empty trust list.
 */
export function createKubeClient(options: KubeClientOptions): KubeClient {
  const binding = bind(options);
  const plugin = options.credentials.kind === 'plugin' ? options.credentials : undefined;
  const kept = {
    agent: createAgent(binding, { keep: true }),
    turns: createTurns(options.maxConnections ?? MAX_CONNECTIONS),
  };

  return {
    server: binding.server,
    async request<T>(request: KubeRequest): Promise<T> {
      if (request.method === 'DELETE' && !namesOneObject(request.path))
        throw new TypeError(`a DELETE must name one object, and ${request.path} does not`);
      const limits = {
        deadlineMs: request.deadlineMs ?? options.deadlineMs ?? DEADLINE_MS,
        maxReplyBytes: request.maxReplyBytes ?? options.maxReplyBytes ?? MAX_REPLY_BYTES,
      };
      if (plugin?.mayPrompt && request.deadlineMs === undefined) await identityFor(plugin, binding.server);
      using _call = options.onCall?.(`the Kubernetes API at ${binding.server}`);
      try {
        return readReply(binding.server, request, await exchange(binding, kept, request, limits)) as T;
      } catch (error) {
        if (isKubeError(error, 'unauthorized', 'untrusted-client')) plugin?.onRejected?.();
        throw error;
      }
    },
    watch: (request) => watchOver(binding, request),
    forwardPort: (target, signal) => forwardPort(binding, target, signal),
    close() {
      binding.closing.abort(new Error('the client was closed'));
      kept.agent.destroy();
    },
  };
}

/** Whether a path goes beyond a collection. An API server answers the DELETE of a collection by deleting all of it. */
function namesOneObject(path: string): boolean {
  const [root, ...parts] = path
    .replace(/[?#].*/s, '')
    .split('/')
    .slice(1);
  if (parts.some((part) => /^(\.|%2e){0,2}$/i.test(part))) return false;
  const inGroup = parts.slice(root === 'api' ? 1 : 2);
  const isNamespaced = inGroup[0] === 'namespaces' && inGroup.length > 2;
  return inGroup.length >= (isNamespaced ? 4 : 2);
}

function bind(options: KubeClientOptions): Binding {
  const url = URL.parse(options.server);
  if (url === null || url.protocol !== 'https:' || url.pathname !== '/' || url.search !== '' || url.username !== '') {
    throw new TypeError(`an API server is given as https://host:port, not as "${options.server}"`);
  }
  if (options.trust.length === 0) {
    throw new TypeError(
      `no CA was given to verify ${url.origin} with; a Kubernetes API server is never trusted without one`,
    );
  }
  return {
    server: url.origin,
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: url.port === '' ? 443 : Number(url.port),
    trust: options.trust,
    credentials: options.credentials,
    serverName: options.serverName,
    proxy: options.proxy,
    proxySource: options.proxySource,
    tunnel: options.tunnel,
    connectDeadlineMs: options.connectDeadlineMs ?? CONNECT_DEADLINE_MS,
    clock: options.clock ?? createSystemClock(),
    closing: new AbortController(),
  };
}

/**
 * Joins and escapes path segments: `pathOf('api', 'v1', 'nodes', name)`. Throws a TypeError for an empty segment, which
 * would address a whole list, and for `.` and `..`.
 */
export function pathOf(...parts: readonly string[]): string {
  for (const part of parts) {
    if (part === '' || part === '.' || part === '..')
      throw new TypeError(`a path cannot have the part "${part}": ${parts.join('/')}`);
  }
  return `/${parts.map(encodeURIComponent).join('/')}`;
}
