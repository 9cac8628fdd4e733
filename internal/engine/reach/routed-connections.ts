import { joinAddress, splitAddress } from '../../../pkg/net/index.ts';
import { APID_PORT, type TlsProbe, type TlsProbeOptions, TRUSTD_PORT } from '../../../pkg/talos/index.ts';
import type { Connections, Ports } from '../ports.ts';
import { createLimiter } from './limit.ts';
import type { MachineRef, Network } from './network.ts';
import type { Route } from './routes.ts';

/** Probes that are open at once. */
const MAX_PROBES = 64;

/** The ports that use the Talos proxy: apid, trustd, etcd and the kubelet. Any other port is a kube-apiserver's. */
const NODE_PORTS: ReadonlySet<number> = new Set([APID_PORT, TRUSTD_PORT, 2379, 2380, 10_250]);

/** How long a port that has only ever dropped packets is skipped. Each try costs a timeout. */
export const SKIP_FILTERED_MS = 60_000;

/**
 * Connections that take a node's address inside the cluster, and dial it the way the session does:
 * at the address that answered, and through the configured proxy.
 */
export function createRoutedConnections(
  { connections, clock }: Pick<Ports, 'connections' | 'clock'>,
  network: Network,
  routeOf: (machine: MachineRef) => Route,
): Connections {
  const inTurn = createLimiter(MAX_PROBES);
  const ports = new Map<string, 'open' | { readonly probe: TlsProbe; readonly until: number }>();

  const proxyFor = (port: number): string | undefined =>
    network.access[NODE_PORTS.has(port) ? 'talosProxy' : 'kubernetesProxy'];

  function translate(host: string, port: number): { readonly host: string; readonly port: number } {
    const node = [...network.nodes.values()].find(({ address }) => address === host);
    const route = node && routeOf(node);
    if (route === undefined || route.via !== undefined) return { host, port };
    const apid = splitAddress(route.address, APID_PORT);
    if (port === APID_PORT) return apid;
    // If apid is reached through a port forward, dial other services at the node's own address. The other ports of the
    // forwarding host may lead anywhere.
    return { host: apid.port === APID_PORT ? apid.host : host, port };
  }

  async function probeTls(options: TlsProbeOptions): Promise<TlsProbe> {
    const target = translate(options.host, options.port);
    const key = joinAddress(target);
    const known = ports.get(key);
    if (typeof known === 'object' && clock.monotonic() < known.until) return known.probe;
    const proxy = proxyFor(options.port);
    const probe = await inTurn(() => connections.probeTls({ servername: options.host, proxy, ...options, ...target }));
    const isFiltered = probe.verdict === 'timeout' && probe.chain.length === 0;
    if (probe.chain.length > 0) ports.set(key, 'open');
    else if (isFiltered && known !== 'open') ports.set(key, { probe, until: clock.monotonic() + SKIP_FILTERED_MS });
    return probe;
  }

  return {
    ...connections,
    talos: (options) =>
      connections.talos({
        proxy: network.access.talosProxy,
        proxySource: network.access.talosProxySource,
        ...options,
        ...routeOf(options),
      }),
    kube(options) {
      const { host, port } = splitAddress(URL.parse(options.server)?.host ?? '', 443);
      const target = translate(host, port);
      const moved = target.host === host ? {} : { server: `https://${joinAddress(target)}`, serverName: host };
      const { kubernetesProxy: proxy, kubernetesProxySource: proxySource } = network.access;
      return connections.kube({ proxy, proxySource, ...options, ...moved });
    },
    etcd: (options) =>
      connections.etcd({
        proxy: proxyFor(2379),
        verifyName: options.host,
        ...options,
        ...translate(options.host, 2379),
      }),
    probeTls,
    probeTrustd(options) {
      const target = translate(options.host, options.port ?? TRUSTD_PORT);
      const route = { servername: options.host, proxy: network.access.talosProxy };
      return inTurn(() => connections.probeTrustd({ ...route, ...options, ...target }));
    },
    probeHttps(probe) {
      const { host: address, port } = translate(probe.address, probe.port);
      return inTurn(() => connections.probeHttps({ proxy: proxyFor(probe.port), ...probe, address, port }));
    },
  };
}
