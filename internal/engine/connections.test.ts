import { createServer } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { NO_CERTIFICATE_SENT } from '../../pkg/net/index.ts';
import { aCa } from '../../test/builders/certificates.ts';
import { createConnections } from './connections.ts';

const opened: ReturnType<typeof createServer>[] = [];
afterEach(() => {
  for (const server of opened.splice(0)) server.close();
});

/** Probes a server that answers the start of the TLS handshake with this alert, and returns the outcome. */
async function probeWith(alert: number) {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', () => socket.end(Buffer.from([21, 3, 3, 0, 2, 2, alert])));
  });
  opened.push(server);
  const port = await new Promise<number>((resolve) =>
    server.listen(0, '127.0.0.1', () => resolve((server.address() as { port: number }).port)),
  );
  const credentials = await aCa('kubernetes');
  return createConnections().probeHttps({ address: '127.0.0.1', port, path: '/pods', credentials });
}

describe('an HTTPS probe', () => {
  it('reports unreachable if nothing listens on the port', async () => {
    const probe = { address: '127.0.0.1', port: 1, path: '/pods', credentials: await aCa('kubernetes') };

    expect(await createConnections().probeHttps(probe)).toMatchObject({ kind: 'unreachable' });
  });

  it.each([
    ['unknown CA', 48],
    ['bad certificate', 42],
    ['certificate unknown', 46],
  ])('proves no refusal from the TLS alert %s, if that comes before the certificate was sent', async (_name, alert) => {
    expect(await probeWith(alert)).toEqual({ kind: 'failed', message: NO_CERTIFICATE_SENT });
  });

  it.each([
    ['an internal error, as from a kubelet without a serving certificate', 80],
    ['an unsupported protocol version', 70],
    ['a failed handshake', 40],
  ])('reports a failure, not an untrusted client, on a TLS alert for %s', async (_name, alert) => {
    expect(await probeWith(alert)).toMatchObject({ kind: 'failed' });
  });
});
