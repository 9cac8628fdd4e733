import { once } from 'node:events';
import type { TLSSocket } from 'node:tls';

/**
 * Waits for the handshake of a connection that will carry an HTTP request. Start that request at once: since 24.24,
 * Node.js hangs up on a socket with unread bytes, even if they are part of the handshake or a session ticket.
 */
export async function secured(tls: TLSSocket, signal?: AbortSignal): Promise<TLSSocket> {
  const closed = (): void => void tls.emit('error', new Error('the connection was closed during the TLS handshake'));
  // Prevent unhandled errors. After the handshake, the request reports them.
  tls.on('error', () => undefined).once('close', closed);
  try {
    await once(tls, 'secureConnect', { signal });
    return tls;
  } catch (error) {
    tls.destroy();
    throw error;
  } finally {
    tls.off('close', closed);
  }
}
