import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import type { Address } from '../../pkg/net/index.ts';
import { LAB_NETWORK } from '../../pkg/net/lab-network.ts';
import { APID_PORT } from '../../pkg/talos/index.ts';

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

/** How many labs can listen on addresses of their own at the same time. */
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
  /** Absent if the host has no block to give. The addresses then exist only behind the lab's proxy. */
  readonly server?: Server;
}

/**
 * Reserves the first block of loopback addresses that nothing else uses. There is none if the host has only 127.0.0.1,
 * as macOS does, or if a program such as k3s has the endpoint's port on every address.
 */
export async function reserveAddresses(network: string = LAB_NETWORK): Promise<Reserved> {
  for (let block = 1; block <= BLOCKS; block += 1) {
    const addresses = addressesOf(block, network);
    const server = await bind({ host: addresses.endpoint, port: KUBERNETES_PORT });
    if (server === undefined) continue;
    if (await canListen({ host: addresses.controlPlane(1), port: APID_PORT })) return { addresses, server };
    // Skip these addresses: a lab that is shutting down has released their endpoint, but its nodes still listen.
    server.close();
  }
  return { addresses: addressesOf(1, network) };
}

/** Whether the host has this address, and the port is free and allowed. It connects to nothing. */
export async function canListen(address: Address): Promise<boolean> {
  const probe = await bind(address);
  probe?.close();
  return probe !== undefined;
}

function bind(address: Address): Promise<Server | undefined> {
  const server = createServer().listen({ ...address, exclusive: true });
  return once(server, 'listening').then(
    () => server,
    () => undefined,
  );
}
