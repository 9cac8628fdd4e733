import { once } from 'node:events';
import { connect, type TcpNetConnectOpts } from 'node:net';

/**
 * Whether a port accepts a connection, by default within three seconds. It starts no TLS handshake, because on a busy
 * host a slow one would look like a closed port.
 */
export async function acceptsTcp(options: TcpNetConnectOpts): Promise<boolean> {
  const socket = connect({ timeout: 3_000, ...options });
  socket.on('timeout', () => socket.destroy(new Error('no answer')));
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
