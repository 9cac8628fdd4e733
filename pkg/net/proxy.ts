import { BlockList, isIP } from 'node:net';
import { type Address, joinAddress, splitAddress } from './address.ts';

/** A proxy that is misconfigured or refused a tunnel. The message never contains its password. */
export class ProxyError extends Error {
  override readonly name = 'ProxyError';
}

/** A parsed proxy URL. */
export interface ProxyServer extends Address {
  readonly protocol: string;
  readonly login: { readonly user: string; readonly password: string } | undefined;
}

const DEFAULT_PORTS: Readonly<Record<string, number>> = {
  'http:': 80,
  'https:': 443,
  'socks5:': 1080,
  'socks5h:': 1080,
};

/**
 * Parses a proxy URL. As in talosctl, `direct` means no proxy and a missing scheme means HTTP.
 *
 * @throws {ProxyError}
 */
export function parseProxy(text: string | undefined): ProxyServer | undefined {
  if (text === undefined || text === '' || text === 'direct') return undefined;
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  const port = DEFAULT_PORTS[url?.protocol ?? ''];
  if (url === null || !/^[^%]+$/.test(url.host) || port === undefined) {
    throw new ProxyError('invalid proxy URL: expected http://, https:// or socks5:// followed by host:port');
  }
  // Otherwise part of the password would be taken for the proxy's address, which errors show.
  if (`${url.pathname}${url.search}${url.hash}`.includes('@')) {
    throw new ProxyError('invalid proxy URL: write /, ? and # in the user name or password as %2F, %3F and %23');
  }
  const login = url.username === '' ? undefined : { user: decode(url.username), password: decode(url.password) };
  return { ...splitAddress(url.host, port), protocol: url.protocol, login };
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new ProxyError('invalid proxy URL: write a percent sign in the user name or password as %25');
  }
}

/**
 * The proxy URL without its user name and password.
 *
 * @throws {ProxyError}
 */
export function withoutLogin(text: string | undefined): string | undefined {
  const proxy = parseProxy(text);
  return proxy && `${proxy.protocol}//${joinAddress(proxy)}`;
}

/** A proxy, and where the user set it. */
export interface ProxySetting {
  /** URL of an HTTP, HTTPS or SOCKS5 proxy. */
  readonly proxy?: string | undefined;
  /** The file, field or variable that holds the URL, for messages. */
  readonly proxySource?: string | undefined;
}

/** Names the proxy, without its login, at the end of a connection error. `withProxyAdvice` finds it there. */
export function proxyNote({ proxy, proxySource }: ProxySetting): string {
  const source = proxySource === undefined ? '' : ` from ${proxySource}`;
  try {
    const url = withoutLogin(proxy);
    return url === undefined ? '' : ` (using the proxy ${url}${source})`;
  } catch {
    // Any part of an invalid URL may be the password.
    return ` (using the invalid proxy URL${source})`;
  }
}

const LOOPBACK = ['localhost', '127.0.0.0/8', '::1'];

/** The proxy that `HTTPS_PROXY` and `NO_PROXY` select, by Go's rules, so that it matches talosctl and kubectl. */
export function proxyFromEnvironment(
  target: Address,
  env: Readonly<Record<string, string | undefined>>,
): string | undefined {
  const proxy = env.HTTPS_PROXY || env.https_proxy;
  if (!proxy) return undefined;
  const exceptions = [...LOOPBACK, ...(env.NO_PROXY || env.no_proxy || '').split(',')];
  return exceptions.some((each) => matches(each.trim().toLowerCase(), target)) ? undefined : proxy;
}

function matches(pattern: string, target: Address): boolean {
  if (pattern === '*') return true;
  const [, network, bits] = /^(.+)\/(\d+)$/.exec(pattern) ?? [];
  if (network !== undefined) return isInSubnet(target.host, network, Number(bits));
  const { host, port } = splitAddress(pattern.replace(/^\*\./, '.'), target.port);
  if (host === '' || port !== target.port) return false;
  if (isIP(target.host) !== 0) return isInSubnet(target.host, host);
  const name = target.host.toLowerCase();
  return host.startsWith('.') ? name.endsWith(host) : name === host || name.endsWith(`.${host}`);
}

function isInSubnet(host: string, network: string, bits?: number): boolean {
  if (isIP(host) === 0 || isIP(host) !== isIP(network)) return false;
  const [family, width] = isIP(host) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  if (bits !== undefined && bits > width) return false;
  const subnet = new BlockList();
  subnet.addSubnet(network, bits ?? width, family);
  return subnet.check(host, family);
}
