import { isIP } from 'node:net';

/** A TCP address. An IPv6 host has no brackets. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Splits `host`, `host:port`, `[v6]:port` or a bare IPv6 address. */
export function splitAddress(text: string, defaultPort: number): Address {
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  return { host: bracketed ?? plain ?? text, port: port === undefined ? defaultPort : Number(port) };
}

/** `host:port`, with brackets around an IPv6 address. */
export function joinAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether the text is an IP address or a DNS name, with an optional port. */
export function isAddress(text: string): boolean {
  const { host, port } = splitAddress(text, 1);
  return port >= 1 && port <= 65_535 && (isIP(host) !== 0 || /^\w[\w.-]{0,252}$/.test(host));
}
