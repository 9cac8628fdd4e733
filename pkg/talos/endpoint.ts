import { joinAddress, splitAddress } from '../net/index.ts';
import type { TalosContext } from './talosconfig.ts';

/** Port of the Talos API (`constants.ApidPort`). */
export const APID_PORT = 50_000;

/** Normalizes a talosconfig endpoint to `host`, or to `host:port` if the port is not the default. */
export function addressOfEndpoint(endpoint: string): string {
  // talosctl also takes a URL, whose default port is 443.
  const url = endpoint.startsWith('https://') ? URL.parse(endpoint) : null;
  const address = url === null ? splitAddress(endpoint, APID_PORT) : splitAddress(url.host, 443);
  return address.port === APID_PORT ? address.host : joinAddress(address);
}

/** The `proxy-url` of a talosconfig context. */
export function proxyOfContext({ rest }: Pick<TalosContext, 'rest'>): string | undefined {
  const proxy = rest['proxy-url'];
  return typeof proxy === 'string' && proxy !== '' ? proxy : undefined;
}

/** The field that gives a talosconfig context this proxy, if there is one. */
export function proxyField(proxy: string | undefined): TalosContext['rest'] {
  return proxy === undefined ? {} : { 'proxy-url': proxy };
}
