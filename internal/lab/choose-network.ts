import type { Address } from '../../pkg/net/index.ts';
import type { World } from '../simulator/index.ts';
import { canListen, type Reserved } from './addresses.ts';
import { metricsPort } from './etcd-metrics.ts';
import { HOST_NETWORK, type LabNetwork } from './network.ts';
import { startProxyNetwork } from './proxy-network.ts';

/** The ports of the nodes' APIs. */
export function apiPorts(world: World): Address[] {
  return world.machines().flatMap(({ address: host, plane }) => {
    const ports = plane === undefined ? [50_000, 10_250] : [50_000, 50_001, plane.apiServer.port, 2379, 2380, 10_250];
    return ports.map((port) => ({ host, port }));
  });
}

/**
 * Returns the host's network if the lab can bind every one of its ports there, and otherwise starts a proxy. A single
 * taken port is enough, because the lab's clients would reach the program that has it.
 */
export async function chooseNetwork({ server }: Reserved, world: World): Promise<LabNetwork> {
  const metrics = world.planes().flatMap(({ address: host, plane }) => {
    const port = metricsPort(plane?.etcd.startedWith);
    return port === undefined ? [] : { host, port };
  });
  const ports = [...apiPorts(world), ...metrics];
  const isFree = server !== undefined && (await Promise.all(ports.map(canListen))).every(Boolean);
  return isFree ? HOST_NETWORK : startProxyNetwork();
}
