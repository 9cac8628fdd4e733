import { hash } from 'node:crypto';
import { constants } from 'node:http2';
import { Code, ConnectError } from '@connectrpc/connect';
import type { Access, Caller } from './access/access.ts';
import { createSlots } from './limits.ts';
import type { RequestHandler } from './listener.ts';

type Request = Parameters<RequestHandler>[0];
type Response = Parameters<RequestHandler>[1];

/** How long a client has to send its body or, without a valid token, to read the response. */
const DEADLINE_MS = 30_000;
const REMEMBERED_TOKENS = 1_024;

/** Bounds the open requests, each of which can have a body in memory, and reserves room for users who are signed in. */
export interface Intake {
  /**
   * Returns a function that authenticates the request, to be awaited before its body is read. If too many requests are
   * open, it resets the request and returns nothing: an error response would use memory until the client reads it.
   */
  accept(request: Request, response: Response): (() => Promise<Caller>) | undefined;
}

export function createIntake(access: Access): Intake {
  const anonymous = createSlots('anonymous requests', { total: 128, perUser: 64 });
  const signedIn = createSlots('open requests', { total: 256, perUser: 64 });
  /**
   * The user of each recently accepted token. It only decides whose request limit applies: every call is authenticated
   * again.
   */
  const users = new Map<string, string>();

  function remember(digest: string, user: string): void {
    users.delete(digest);
    users.set(digest, user);
    const [oldest = ''] = users.keys();
    if (users.size > REMEMBERED_TOKENS) users.delete(oldest);
  }

  return {
    accept(request, response) {
      const [, token] = /^Bearer +(\S+)$/i.exec(request.headers.authorization ?? '') ?? [];
      const digest = hash('sha256', token ?? '');
      const known = users.get(digest);
      let slot = known === undefined ? anonymous.tryTake(request.socket.remoteAddress ?? '') : signedIn.tryTake(known);
      if (slot === undefined) return reset(request);

      const deadline = setTimeout(reset, DEADLINE_MS, request).unref();
      let [isClosed, isAuthenticating] = [false, false];
      function release(): void {
        clearTimeout(deadline);
        slot?.[Symbol.dispose]();
      }
      response.once('close', () => {
        isClosed = true;
        // Keep the slot during authentication, so that clients cannot start unlimited token reviews by disconnecting
        // early.
        if (!isAuthenticating) release();
      });

      async function authenticate(): Promise<Caller> {
        if (token === undefined)
          throw new ConnectError('Send a token in the header "Authorization: Bearer TOKEN".', Code.Unauthenticated);
        isAuthenticating = true;
        try {
          const user = await access.authenticate(token);
          remember(digest, user.name);
          slot?.[Symbol.dispose]();
          slot = signedIn.take(user.name);
          request.once('end', () => clearTimeout(deadline));
          return user;
        } catch (error) {
          if (ConnectError.from(error).code === Code.Unauthenticated) users.delete(digest);
          throw error;
        } finally {
          isAuthenticating = false;
          if (isClosed) release();
        }
      }
      let caller: Promise<Caller> | undefined;
      return () => {
        caller ??= authenticate();
        return caller;
      };
    },
  };
}

/** Drops a request without a response. REFUSED_STREAM tells an HTTP/2 client that it may send the request again. */
function reset(request: Request): undefined {
  if ('stream' in request) {
    request.stream.close(constants.NGHTTP2_REFUSED_STREAM);
    request.stream.destroy();
  } else request.socket.destroy();
  return undefined;
}
