import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { type Agent, request as open } from 'node:https';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { retryUnsent, watchUnsent } from '../../net/index.ts';
import type { KubeRequest } from './client.ts';
import { type Binding, createAgent } from './connect.ts';
import { KubeError, type KubeErrorKind } from './errors.ts';
import { ConnectFailure, socketFailure } from './failure.ts';
import { identityFor } from './identity.ts';
import type { Turns } from './turns.ts';

/** A complete HTTP reply. */
export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A client's connection pool, and the semaphore that limits its use. */
export interface Kept {
  readonly agent: Agent;
  readonly turns: Turns;
}

/** A call in flight. `phase` records how far it got, which determines the outcome of a failure. */
export interface Call {
  readonly binding: Binding;
  readonly request: Omit<KubeRequest, 'signal' | 'deadlineMs' | 'fresh'>;
  /** Aborts the call, with a KubeError as the reason. */
  readonly stop: AbortController;
  phase: 'connecting' | 'waiting for the reply' | 'reading the reply';
}

/** A reply is still arriving if this much of it came within the last period of the deadline. */
const FLOWING_BYTES = 32 * 1024;

/**
 * Sends one request and reads its whole reply. Uses the pool `kept`, or a new connection if the request is `fresh`.
 * Never sends it twice. Throws a KubeError.
 */
export async function exchange(
  binding: Binding,
  kept: Kept,
  request: KubeRequest,
  limits: { readonly deadlineMs: number; readonly maxReplyBytes: number },
): Promise<Reply> {
  const agent = request.fresh ? createAgent(binding, { keep: false }) : kept.agent;
  const call: Call = { binding, request, phase: 'connecting', stop: new AbortController() };
  const done = new AbortController();
  const onCancel = (): void => call.stop.abort(failed(call, 'cancelled', 'the request was cancelled'));
  request.signal?.addEventListener('abort', onCancel, { once: true });
  if (request.signal?.aborted) onCancel();
  const read = { bytes: 0 };
  // The caller's own deadline is absolute. The default one must not discard a large reply on a slow link.
  async function untilStalled(): Promise<void> {
    const before = read.bytes;
    await binding.clock.sleep(limits.deadlineMs, done.signal);
    if (request.deadlineMs === undefined && read.bytes - before >= FLOWING_BYTES) await untilStalled();
  }
  untilStalled().then(
    () => {
      call.stop.abort(failed(call, 'timeout', `not finished within ${limits.deadlineMs} ms, while ${call.phase}`));
      closeIdle(agent);
    },
    () => undefined,
  );
  let release: (() => void) | undefined;
  try {
    // A fresh call has its own connection, so it does not wait for the pool.
    release = request.fresh ? undefined : await kept.turns.take(call.stop.signal);
    const message = await send(call, agent, { 'accept-encoding': 'gzip' });
    return { status: message.statusCode ?? 0, headers: message.headers, body: await readBody(message, limits, read) };
  } catch (error) {
    throw explain(error, call);
  } finally {
    done.abort();
    release?.();
    request.signal?.removeEventListener('abort', onCancel);
    if (request.fresh) agent.destroy();
  }
}

/**
 * Sends one request, and resolves once the response headers arrive. Rejects with Node's error or the reason of `stop`.
 */
export function send(
  call: Call,
  agent: Agent,
  headers: Readonly<Record<string, string>> = {},
): Promise<IncomingMessage> {
  return retryUnsent((pauseMs) =>
    sendOnce(call, pauseMs === 0 ? agent : createAgent({ ...call.binding, pauseMs }, { keep: false }), headers),
  );
}

async function sendOnce(call: Call, agent: Agent, headers: Readonly<Record<string, string>>): Promise<IncomingMessage> {
  const { binding, request, stop } = call;
  // A plugin may wait for an interactive login, so stop waiting for it when the call is aborted.
  const { token } = await unlessStopped(identityFor(binding.credentials, binding.server), stop.signal);
  const body = request.body === undefined ? undefined : Buffer.from(JSON.stringify(request.body));
  return await new Promise((resolve, reject) => {
    if (stop.signal.aborted) {
      reject(stop.signal.reason);
      return;
    }
    const outgoing = open({
      agent,
      host: binding.host,
      port: binding.port,
      method: request.method,
      path: request.path + queryOf(request),
      headers: {
        ...headers,
        accept: ACCEPT[request.reply ?? 'json'],
        'user-agent': 'ichor',
        ...(token === undefined ? {} : { authorization: `Bearer ${token.expose()}` }),
        ...(body === undefined ? {} : { 'content-type': request.contentType, 'content-length': body.length }),
      },
    });
    const onStop = (): void => {
      outgoing.destroy(stop.signal.reason);
      // Reject explicitly, because destroying a request that still waits for its connection emits no error.
      reject(stop.signal.reason);
    };
    stop.signal.addEventListener('abort', onStop, { once: true });
    // Once the request has a socket, the server may receive it, so a later failure no longer counts as "not sent".
    outgoing.once('socket', () => {
      call.phase = 'waiting for the reply';
    });
    watchUnsent(outgoing).on('error', reject);
    outgoing.once('response', (message) => {
      call.phase = 'reading the reply';
      resolve(message);
    });
    outgoing.once('close', () => stop.signal.removeEventListener('abort', onStop));
    outgoing.end(body);
  });
}

function unlessStopped<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onStop = (): void => reject(signal.reason);
    signal.addEventListener('abort', onStop, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onStop));
  });
}

const ACCEPT = {
  json: 'application/json',
  text: 'text/plain, */*',
  'object-metadata': 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1',
  metadata: [
    'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1',
    'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1',
  ].join(','),
} as const;

function queryOf(request: Pick<KubeRequest, 'query'>): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(request.query ?? {})) {
    if (value !== undefined) query.append(name, String(value));
  }
  return query.size === 0 ? '' : `?${query}`;
}

async function readBody(
  message: IncomingMessage,
  limits: { readonly maxReplyBytes: number },
  read: { bytes: number },
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  const isCompressed = message.headers['content-encoding'] === 'gzip';
  const body = isCompressed ? pipeline(message, createGunzip(), () => undefined) : message;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    read.bytes += chunk.length;
    if (read.bytes > limits.maxReplyBytes) {
      message.destroy();
      throw new ConnectFailure('too-large', `the reply is larger than ${limits.maxReplyBytes} bytes`, {});
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Converts a failure to a KubeError. If we aborted the call, that reason takes precedence over the socket's error. */
export function explain(error: unknown, call: Call): KubeError {
  if (call.stop.signal.reason instanceof KubeError) return call.stop.signal.reason;
  if (error instanceof KubeError) return error;
  if (call.binding.closing.signal.aborted) return failed(call, 'cancelled', 'the client was closed');
  const failure = error instanceof ConnectFailure ? error : socketFailure(error);
  return failed(call, failure.kind, failure.message, failure);
}

/** The KubeError of a call that got no usable reply. */
export function failed(call: Call, kind: KubeErrorKind, found: string, failure?: ConnectFailure): KubeError {
  // A rejected client certificate counts as "never sent": TLS reports it only at the first read, but the server has not
  // processed the request.
  const neverSent = call.phase === 'connecting' || kind === 'untrusted-client';
  return new KubeError({
    kind,
    server: call.binding.server,
    doing: call.request.doing,
    found,
    outcome: neverSent || changesNothing(call.request) ? 'not-done' : 'unknown',
    presented: failure?.presented,
    code: failure?.code,
    cause: failure?.cause,
  });
}

/** True for reads and for dry runs. */
export function changesNothing(request: Pick<KubeRequest, 'method' | 'query'>): boolean {
  return request.method === 'GET' || request.query?.dryRun === 'All';
}

/** Closes the pool's idle connections. After one call times out, they probably lead to the same dead node. */
function closeIdle(agent: Agent): void {
  for (const sockets of Object.values(agent.freeSockets)) {
    for (const socket of sockets ?? []) socket.destroy();
  }
}
