import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  checkServerIdentity,
  connect as connectTls,
  createSecureContext,
  type SecureContext,
  type TLSSocket,
} from 'node:tls';
import type { Destination } from '../../net/index.ts';
import {
  type Certificate,
  type CertificateAndKey,
  certificateFromDer,
  chainOf,
  everyKeyType,
  toPkcs8,
  trusting,
  writeCertificates,
} from '../../pki/index.ts';

/** Where to connect. `servername` is what the certificate must be for, when that is not `host`. */
export interface Endpoint extends Destination {
  readonly servername?: string;
}

/** A socket after its TLS handshake. The caller must check whether the peer is trusted, with {@link refusalOf}. */
export interface SecureSocket {
  readonly tls: TLSSocket;
  /** Ends the connection at once. */
  reset(): void;
}

/**
 * The cached TLS context for these CAs and this client certificate. An empty `trust` trusts nothing, and does not fall
 * back to the system's CAs.
 *
 * @throws Error if the certificate and key do not match
 */
export function secureContext(
  trust: readonly Certificate[],
  credentials: CertificateAndKey | undefined,
): SecureContext {
  const known = credentials && contexts.get(credentials);
  const isSame = known?.trust.length === trust.length && trust.every((each, index) => each === known.trust[index]);
  if (known !== undefined && isSame) return known.context;
  const context = createContext(trust, credentials);
  if (credentials !== undefined) contexts.set(credentials, { trust, context });
  return context;
}

/**
 * Caches a TLS context for as long as its credentials exist. A context holds no sessions, so every connection is still
 * verified.
 */
const contexts = new WeakMap<
  CertificateAndKey,
  { readonly trust: readonly Certificate[]; readonly context: SecureContext }
>();

function createContext(trust: readonly Certificate[], credentials: CertificateAndKey | undefined): SecureContext {
  const chain = credentials ? chainOf(credentials) : [];
  return createSecureContext({
    ...trusting(trust, chain),
    ...everyKeyType(),
    minVersion: 'TLSv1.2',
    ...(credentials && { cert: writeCertificates(chain), key: toPkcs8(credentials.key).expose() }),
  });
}

interface HandshakeOptions {
  readonly alpn: readonly string[];
  readonly signal: AbortSignal;
}

/**
 * Completes the TLS handshake. It also resolves for an untrusted peer, so that its certificate can be reported. Only
 * the handshake has been sent by then. Sessions are never resumed, so every connection is verified.
 *
 * @throws the Node.js or OpenSSL error, or the reason of `signal`
 */
export function handshake(
  socket: Duplex,
  endpoint: Endpoint,
  context: SecureContext,
  options: HandshakeOptions,
): Promise<SecureSocket> {
  const { promise, resolve, reject } = Promise.withResolvers<SecureSocket>();
  const name = endpoint.servername ?? endpoint.host;
  const tls = connectTls({
    socket,
    ...(isIP(name) === 0 && { servername: name }),
    checkServerIdentity: (_host, served) => checkServerIdentity(name, served),
    secureContext: context,
    ALPNProtocols: [...options.alpn],
    // The peer is still verified: callers check `authorizationError` before they send anything.
    rejectUnauthorized: false,
  });
  const abandon = () => fail(options.signal.reason);
  const settle = () => {
    options.signal.removeEventListener('abort', abandon);
    tls.off('error', fail);
    tls.off('close', closed);
  };
  function fail(error: unknown): void {
    settle();
    // Only the first error is reported. Later ones must not become unhandled errors.
    tls.on('error', ignore);
    tls.destroy();
    reject(error);
  }
  function closed(): void {
    fail(Object.assign(new Error('closed during the handshake'), { code: 'ECONNRESET' }));
  }
  options.signal.addEventListener('abort', abandon, { once: true });
  tls.once('error', fail);
  tls.once('close', closed);
  tls.once('secureConnect', () => {
    settle();
    resolve({ tls, reset: () => resetSocket(tls) });
  });
  if (options.signal.aborted) abandon();
  return promise;
}

function resetSocket(tls: TLSSocket): void {
  tls.on('error', ignore);
  tls.destroy();
}

function ignore(): void {}

/** OpenSSL's or Node's code for why the peer is not trusted; `undefined` for a trusted one. */
export function refusalOf(socket: TLSSocket): string | undefined {
  if (socket.authorized) return undefined;
  // Typed as an Error, but Node stores the code as a string.
  return String(socket.authorizationError ?? 'unverified');
}

/** The certificates that the peer served, leaf first; nothing from the trust list is added. */
export function servedChain(socket: TLSSocket): readonly Certificate[] {
  const chain: Certificate[] = [];
  let next = socket.getPeerX509Certificate();
  while (next !== undefined && !chain.some((known) => Buffer.from(known.der).equals(next?.raw ?? Buffer.alloc(0)))) {
    chain.push(certificateFromDer(next.raw));
    next = next.issuerCertificate;
  }
  return chain;
}
