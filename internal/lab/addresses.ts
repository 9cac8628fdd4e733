import { createServer, type Server } from 'node:net';
import { LAB_NETWORK } from '../../pkg/net/lab-network.ts';
import { APID_PORT } from '../../pkg/talos/index.ts';
import { LabError } from './lab-error.ts';

/** Loopback addresses of one lab. */
export interface LabAddresses {
  /** Where the cluster's endpoint listens. */
  readonly endpoint: string;
  /** The address of the control plane with this number, counted from 1. */
  controlPlane(number: number): string;
  worker(number: number): string;
}

/** Port of the Kubernetes API on the cluster endpoint. Each node uses the port in its own config. */
export const KUBERNETES_PORT = 6443;

/** How many labs can run on one host at the same time. */
const BLOCKS = 200;

/** Addresses of the lab with this number, counted from 1. */
export function addressesOf(block: number, network: string = LAB_NETWORK): LabAddresses {
  const prefix = `${network}.${block}`;
  return {
    endpoint: `${prefix}.10`,
    controlPlane: (number) => `${prefix}.${10 + number}`,
    worker: (number) => `${prefix}.${30 + number}`,
  };
}

/** A lab's addresses, and the server that reserves them by listening on the endpoint. */
export interface Reserved {
  readonly addresses: LabAddresses;
  readonly server: Server;
}

/**
 * Reserves the first block of loopback addresses that no other lab uses. Errors: {@link LabError} `addresses` if all
 * blocks are taken, or if the host lacks the addresses (macOS has only 127.0.0.1), with the command that adds them.
 */
export async function reserveAddresses(
  counts: { readonly controlPlanes: number; readonly workers: number },
  network: string = LAB_NETWORK,
): Promise<Reserved> {
  for (let block = 1; block <= BLOCKS; block += 1) {
    const addresses = addressesOf(block, network);
    const server = createServer();
    const failure = await listen(server, addresses.endpoint, KUBERNETES_PORT);
    if (failure === undefined) {
      if (await isUnused(addresses.controlPlane(1))) return { addresses, server };
      // Skip these addresses: a lab that is shutting down has released their endpoint, but its nodes still listen.
      server.close();
      continue;
    }
    if (failure === 'EADDRINUSE') continue;
    throw unusable(addresses, counts, failure);
  }
  throw new LabError(
    'addresses',
    `all ${BLOCKS} blocks of loopback addresses (127.77.N.10:${KUBERNETES_PORT}) are in use`,
    'Stop the labs that you no longer need with ichor lab down DIR.',
  );
}

/** Every address that a lab of that size listens on. */
export function allAddresses(
  addresses: LabAddresses,
  { controlPlanes, workers }: { readonly controlPlanes: number; readonly workers: number },
): string[] {
  const count = (length: number, of: (number: number) => string): string[] =>
    Array.from({ length }, (_, index) => of(index + 1));
  return [addresses.endpoint, ...count(controlPlanes, addresses.controlPlane), ...count(workers, addresses.worker)];
}

/** The error for a host on which each loopback address must be added by hand. It includes the command to run. */
function unusable(addresses: LabAddresses, counts: Parameters<typeof allAddresses>[1], code: string): LabError {
  const list = allAddresses(addresses, counts).join(' ');
  return new LabError(
    'addresses',
    `the lab's machines need loopback addresses of their own, and ${addresses.endpoint} cannot be listened on (${code})`,
    [
      'Linux has all of 127.0.0.0/8. macOS has only 127.0.0.1; add the others until the next boot with:',
      `  for address in ${list}; do sudo ifconfig lo0 alias "$address" up; done`,
      'To remove them, use -alias instead of alias.',
    ].join('\n'),
  );
}

/** Returns true if no node of another lab listens on the address. */
async function isUnused(address: string): Promise<boolean> {
  const probe = createServer();
  const failure = await listen(probe, address, APID_PORT);
  probe.close();
  return failure !== 'EADDRINUSE';
}

/**
 * Checks that a node's configured kube-apiserver port can be opened. Errors: {@link LabError} `addresses` if it cannot;
 * ports below 1024 often require root.
 */
export async function checkFree(machine: string, address: string, port: number): Promise<void> {
  const probe = createServer();
  const failure = await listen(probe, address, port);
  await new Promise((resolve) => probe.close(resolve));
  if (failure === undefined) return;
  throw new LabError(
    'addresses',
    `the configuration of ${machine} has kube-apiserver on port ${port}, and ${address}:${port} cannot be listened on (${failure})`,
    'Free that port, or rehearse on copies of the configurations with another one; below 1024, run the lab as root.',
  );
}

/** Starts listening. Resolves with the error code, or with undefined on success. */
function listen(server: Server, host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const onError = (error: NodeJS.ErrnoException): void => resolve(error.code ?? error.message);
    server.once('error', onError);
    server.listen({ host, port, exclusive: true }, () => {
      server.off('error', onError);
      resolve(undefined);
    });
  });
}
