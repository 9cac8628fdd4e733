import { isIP, SocketAddress } from 'node:net';
import { parseAllDocuments } from 'yaml';

const DOCUMENTS: readonly unknown[] = ['Layer2VIPConfig', 'HCloudVIPConfig'];

interface Link {
  readonly vip?: { readonly ip?: unknown; readonly hcloud?: unknown; readonly equinixMetal?: unknown };
  readonly vlans?: readonly Link[];
}

/** A Talos virtual IP. */
export interface VirtualIp {
  /** The IP address, in the form in which Talos prints it. */
  readonly address: string;
  /** Whether Talos assigns the IP through the API of Hetzner Cloud or Equinix Metal, with a token in the config. */
  readonly usesCloudApi: boolean;
}

/** The virtual IPs in a config that is known to parse. */
export function readVirtualIps(config: string): VirtualIp[] {
  if (!/\bvip\b|VIPConfig/.test(config)) return [];
  const options = { schema: 'failsafe', merge: true, logLevel: 'silent' } as const;
  const documents = parseAllDocuments(config, options).map((each) => each.toJS());
  const interfaces: Link[] = documents.flatMap((each) => each?.machine?.network?.interfaces ?? []);
  const vips = interfaces.flatMap((link) => [link, link?.vlans ?? []].flat()).map((link) => link?.vip);
  return [
    ...documents
      .filter((each) => DOCUMENTS.includes(each?.kind))
      .flatMap(({ kind, name }) => toVirtualIp(name, kind === 'HCloudVIPConfig')),
    // Test the cloud settings for being objects, because YAML's failsafe schema reads null as a string.
    ...vips.flatMap((vip) =>
      toVirtualIp(vip?.ip, vip?.hcloud instanceof Object || vip?.equinixMetal instanceof Object),
    ),
  ];
}

function toVirtualIp(text: unknown, usesCloudApi: boolean): VirtualIp[] {
  if (typeof text !== 'string' || isIP(text) === 0) return [];
  const { address } = new SocketAddress({ address: text, family: isIP(text) === 6 ? 'ipv6' : 'ipv4' });
  return [{ address, usesCloudApi }];
}
