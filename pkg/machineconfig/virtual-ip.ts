import { isIP, SocketAddress } from 'node:net';
import { parseAllDocuments } from 'yaml';

const DOCUMENTS: readonly unknown[] = ['Layer2VIPConfig', 'HCloudVIPConfig'];

interface Link {
  readonly vip?: { readonly ip?: unknown };
  readonly vlans?: readonly Link[];
}

/** The Talos virtual IPs in a config that is known to parse, written as Talos prints addresses. */
export function readVirtualIps(config: string): string[] {
  if (!/\bvip\b|VIPConfig/.test(config)) return [];
  const options = { schema: 'failsafe', merge: true, logLevel: 'silent' } as const;
  const documents = parseAllDocuments(config, options).map((each) => each.toJS());
  const interfaces: Link[] = documents.flatMap((each) => each?.machine?.network?.interfaces ?? []);
  const links = interfaces.flatMap((link) => [link, link?.vlans ?? []].flat());
  const found: unknown[] = [
    ...documents.filter((each) => DOCUMENTS.includes(each?.kind)).map(({ name }) => name),
    ...links.map((link) => link?.vip?.ip),
  ];
  return found.flatMap((address) => {
    if (typeof address !== 'string' || isIP(address) === 0) return [];
    return new SocketAddress({ address, family: isIP(address) === 6 ? 'ipv6' : 'ipv4' }).address;
  });
}
