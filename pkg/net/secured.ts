import { once } from 'node:events';
import type { ClientRequest } from 'node:http';
import type { TLSSocket } from 'node:tls';

// Since 24.24, Node.js hangs up if a request takes a socket with unread bytes, even if they are part of the handshake
// or of a session ticket.

/** How long a second attempt lets the rest of a session ticket arrive. */
const TICKET_MS = 250;

const unsent: WeakSet<object> = new WeakSet();

/**
 * Waits for the handshake of a connection that will carry an HTTP request, and then for `pauseMs`. Start that request
 * at once, before more bytes arrive.
 */
export async function secured(tls: TLSSocket, signal?: AbortSignal, pauseMs = 0): Promise<TLSSocket> {
  const closed = (): void => void tls.emit('error', new Error('the connection was closed during the TLS handshake'));
  // Prevent unhandled errors. After the handshake, the request reports them.
  tls.on('error', () => undefined).once('close', closed);
  let timer: NodeJS.Timeout | undefined;
  try {
    await once(tls, 'secureConnect', { signal });
    if (pauseMs > 0) {
      // Wait for an event, so that an alert from the server still ends the wait with its own error.
      const paused = Symbol('paused');
      timer = setTimeout(() => tls.emit(paused), pauseMs);
      await once(tls, paused, { signal });
    }
    return tls;
  } catch (error) {
    tls.destroy();
    throw error;
  } finally {
    clearTimeout(timer);
    tls.off('close', closed);
  }
}

/** Lets {@link retryUnsent} see whether Node.js hung up before it gave this request a socket. */
export function watchUnsent(request: ClientRequest): ClientRequest {
  return request.once('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'ECONNRESET' && request.socket === null) unsent.add(error);
  });
}

/**
 * Repeats an attempt once if Node.js hung up before it sent anything, which is safe for any method. The attempt opens
 * its connection with {@link secured} and the given pause, and passes its request to {@link watchUnsent}.
 */
export async function retryUnsent<T>(attempt: (pauseMs: number) => Promise<T>): Promise<T> {
  try {
    return await attempt(0);
  } catch (error) {
    if (!(error instanceof Error && unsent.has(error))) throw error;
    return attempt(TICKET_MS);
  }
}
