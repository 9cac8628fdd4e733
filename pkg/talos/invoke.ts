import { messageOf } from '../errors/index.ts';
import { ProxyError } from '../net/index.ts';
import { TalosError } from './errors.ts';
import type { CallOptions } from './machine.ts';
import { exchange, type Method } from './transport/call.ts';
import type { Channel, Lease } from './transport/channel.ts';
import { TransportFailure } from './transport/failure.ts';
import { startLimit } from './transport/limit.ts';

/** The settings of one Talos API call: its name, its default deadline, and whether it changes the node. */
export interface CallKind {
  /** Name for messages, such as `ApplyConfiguration`. */
  readonly call: string;
  readonly deadlineMs: number;
  /**
   * The call changes the node, so it uses its own connection. Opening that connection verifies that the node is
   * reachable and accepts our certificate, so a failure up to then is `not-done`. If the outcome is unknown, the
   * connection is destroyed at once, together with any unsent data.
   */
  readonly change?: boolean;
}

/** Makes calls to one node. */
export interface Invoker {
  /** One request, one reply. */
  unary<Request, Reply>(
    method: Method<Request, Reply>,
    request: Request,
    kind: CallKind,
    options?: CallOptions,
  ): Promise<Reply>;
  /** One request, any number of replies. */
  stream<Request, Reply>(
    method: Method<Request, Reply>,
    request: Request,
    kind: CallKind,
    options?: CallOptions,
  ): AsyncGenerator<Reply, void, undefined>;
  /** Builds the TalosError for a reply from this node that cannot be used. */
  failure(kind: CallKind, failure: TransportFailure): TalosError;
}

/** Creates an Invoker that calls one node over `channel`. `ended` cancels every call when the client is closed. */
export function createInvoker(
  machine: {
    readonly name: string;
    readonly where: string;
    readonly node: string | undefined;
    readonly proxyNote: string;
  },
  channel: Channel,
  ended: AbortSignal,
  onCall?: (peer: string) => Disposable | undefined,
): Invoker {
  function failure(kind: CallKind, cause: TransportFailure): TalosError {
    const isOfRoute = cause.kind === 'unreachable' || cause.cause instanceof ProxyError;
    return new TalosError({
      kind: cause.kind,
      outcome: cause.outcome,
      machine: machine.name,
      call: kind.call,
      detail: isOfRoute ? `${cause.message} (${machine.where})${machine.proxyNote}` : cause.message,
      cause,
    });
  }

  async function* stream<Request, Reply>(
    method: Method<Request, Reply>,
    request: Request,
    kind: CallKind,
    options: CallOptions = {},
  ) {
    using _call = onCall?.(`the Talos API of ${machine.name}`);
    const limit = startLimit(options.deadlineMs ?? kind.deadlineMs, [options.signal, ended]);
    const fresh = options.fresh ?? kind.change ?? false;
    let lease: Lease | undefined;
    let broken = false;
    try {
      lease = await channel.acquire({ fresh, signal: limit.signal });
      yield* exchange(lease.connection, method, request, { limit, node: machine.node });
    } catch (error) {
      const cause = lease === undefined ? beforeSending(error) : afterSending(error);
      broken = cause.kind === 'interrupted' || cause.kind === 'timeout';
      throw failure(kind, cause);
    } finally {
      limit.release();
      lease?.release(broken);
    }
  }

  return {
    failure,
    stream,
    async unary(method, request, kind, options) {
      // Read the stream to its end, because the gRPC status arrives after the reply.
      const replies = await collect(stream(method, request, kind, options));
      const [reply] = replies;
      if (reply === undefined || replies.length > 1) {
        const detail = `expected one reply, got ${replies.length}`;
        throw failure(kind, new TransportFailure('malformed', 'unknown', detail));
      }
      return reply;
    },
  };
}

/** Collects all replies of a finite stream. */
export async function collect<Reply>(replies: AsyncIterable<Reply>): Promise<Reply[]> {
  const collected: Reply[] = [];
  for await (const reply of replies) collected.push(reply);
  return collected;
}

/** Classifies a failure before the request was sent. Its outcome is always `not-done`. */
function beforeSending(error: unknown): TransportFailure {
  if (!(error instanceof TransportFailure)) return new TransportFailure('invalid', 'not-done', messageOf(error), error);
  if (error.kind === 'timeout') {
    return new TransportFailure('unreachable', 'not-done', `cannot connect: ${error.message}`, error);
  }
  return new TransportFailure(error.kind, 'not-done', error.message, error.cause);
}

function afterSending(error: unknown): TransportFailure {
  return error instanceof TransportFailure
    ? error
    : new TransportFailure('interrupted', 'unknown', messageOf(error), error);
}
