import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Destination, dial } from '../../pkg/net/index.ts';
import { LabError } from './lab-error.ts';

/** How long to wait for one of the lab's listeners to open. */
const PATIENCE_MS = 60_000;

const BETWEEN_MS = 10;

/**
 * Resolves when the port accepts connections. Errors: {@link LabError} `addresses` after a minute, which allows for a
 * busy host.
 */
export async function untilListening(address: string, port: number, proxy?: string): Promise<void> {
  const until = performance.now() + PATIENCE_MS;
  for (;;) {
    const failure = await failureOf({ host: address, port, proxy });
    if (failure === undefined) return;
    if (performance.now() >= until) {
      throw new LabError(
        'addresses',
        `${address}:${port} does not accept connections (${failure}); expected the lab to listen there`,
        'Look for another program on that address: it must be free.',
      );
    }
    await sleep(BETWEEN_MS);
  }
}

/** Finds different ports that are free on an address. */
export async function freePorts(address: string, count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, address));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

function failureOf(destination: Destination): Promise<string | undefined> {
  return dial(destination, AbortSignal.timeout(PATIENCE_MS)).then(
    (socket) => void socket.destroy(),
    (error: NodeJS.ErrnoException) => error.code ?? error.message,
  );
}
