import type { TLSSocket } from 'node:tls';
import { dial, NO_CERTIFICATE_SENT, type WatchedSocket, watchCertificate } from '../net/index.ts';
import type { Certificate, CertificateAndKey } from '../pki/index.ts';
import { handshake, refusalOf, type SecureSocket, secureContext, servedChain } from './transport/socket.ts';
import { alertText, clientRefusal, connectionTrouble, serverRefusal, type TrustReason } from './transport/trust.ts';

/** What an HTTP/2 server waits for before it sends anything: the client preface and an empty SETTINGS frame. */
const HTTP2_PREFACE = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1'),
  Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
]);
/** A request for no resource, to which any HTTP/1.1 server responds. */
const HTTP1_REQUEST = 'OPTIONS * HTTP/1.1\r\nHost: probe\r\nConnection: close\r\n\r\n';

export interface TlsProbeOptions {
  readonly host: string;
  readonly port: number;
  /** The name or address that the certificate must be for; default `host`. */
  readonly servername?: string;
  /** URL of an HTTP, HTTPS or SOCKS5 proxy. */
  readonly proxy?: string | undefined;
  /** CAs to accept. An empty list accepts nothing. */
  readonly trust: readonly Certificate[];
  /** The client certificate to present. Without one, a server that requires it gives the verdict `untrusted-client`. */
  readonly credentials?: CertificateAndKey;
  /**
   * The ALPN protocols to offer. Default `['h2']`, which etcd, Talos, the kubelet and Kubernetes all support. If h2 is
   * not negotiated, the probe tries HTTP/1.1.
   */
  readonly alpn?: readonly string[];
  /** Timeout in ms for connecting, the handshake and the first read together. Default 5,000. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

/**
 * - `accepted`: both sides accepted each other, and the server sent data.
 * - `untrusted-server`: its certificate is not issued by `trust`, not valid for this name, or outside its validity
 *   period. Nothing was sent.
 * - `untrusted-client`: the server rejected the client certificate, or required one.
 * - `closed`: the handshake succeeded, and then the server closed the connection without a TLS alert. A server that is
 *   shutting down does that, and so does a Node.js server that rejects the client certificate. Talos, etcd and
 *   Kubernetes send an alert.
 * - `withheld`: the server ended the connection, but `credentials` had not been sent, so it has not judged them.
 * - `unreachable`: the TCP connection or the TLS handshake failed.
 * - `timeout`: the server did not respond in time.
 */
export type TlsVerdict =
  'accepted' | 'untrusted-server' | 'untrusted-client' | 'closed' | 'withheld' | 'unreachable' | 'timeout';

export interface TlsProbe {
  readonly verdict: TlsVerdict;
  /** The reason for either `untrusted` verdict. */
  readonly reason?: TrustReason;
  /** A readable description, with the TLS library's error code. */
  readonly detail: string;
  /** The served certificates, leaf first. Empty if no handshake completed. */
  readonly chain: readonly Certificate[];
  /** Time to the verdict, in ms. */
  readonly tookMs: number;
}

/**
 * Opens one TLS connection and reads from it. In TLS 1.3 a server rejects a client certificate only after the client
 * has finished its handshake, so a successful handshake is not enough. Connection failures are returned, not thrown.
 *
 * @throws Error if the certificate and key in `credentials` do not match
 */
export async function probeTls(options: TlsProbeOptions): Promise<TlsProbe> {
  const started = performance.now();
  const context = secureContext(options.trust, options.credentials);
  const timeout = AbortSignal.timeout(options.timeoutMs ?? 5_000);
  const signal = options.signal === undefined ? timeout : AbortSignal.any([timeout, options.signal]);
  let watched: WatchedSocket | undefined;
  function end(found: Omit<TlsProbe, 'tookMs'>): TlsProbe {
    const tookMs = performance.now() - started;
    const isRefusal = found.verdict === 'untrusted-client' || found.verdict === 'closed';
    if (!isRefusal || watched === undefined || watched.hasSentCertificate()) return { ...found, tookMs };
    return { verdict: 'withheld', detail: `${NO_CERTIFICATE_SENT} (${found.detail})`, chain: found.chain, tookMs };
  }
  let socket: SecureSocket;
  try {
    const dialed = await dial(options, signal);
    watched = options.credentials && watchCertificate(dialed);
    socket = await handshake(watched?.stream ?? dialed, options, context, { alpn: options.alpn ?? ['h2'], signal });
  } catch (error) {
    return end({ ...judgeFailure(error, signal, 'no connection'), chain: [] });
  }
  const chain = servedChain(socket.tls);
  try {
    const refusal = refusalOf(socket.tls);
    if (refusal !== undefined) {
      return end({ verdict: 'untrusted-server', reason: serverRefusal(refusal), detail: refusal, chain });
    }
    await firstBytes(socket.tls, signal);
    return end({
      verdict: 'accepted',
      detail: `${socket.tls.getProtocol()} ${socket.tls.alpnProtocol || ''}`.trim(),
      chain,
    });
  } catch (error) {
    const found = judgeFailure(error, signal, 'no response after the handshake');
    return end({ ...found, verdict: found.verdict === 'unreachable' ? 'closed' : found.verdict, chain });
  } finally {
    socket.reset();
  }
}

function judgeFailure(error: unknown, signal: AbortSignal, silence: string): Omit<TlsProbe, 'chain' | 'tookMs'> {
  if (signal.aborted && error === signal.reason) return { verdict: 'timeout', detail: silence };
  const reason = clientRefusal(error);
  if (reason !== undefined) return { verdict: 'untrusted-client', reason, detail: alertText(error) };
  return { verdict: 'unreachable', detail: connectionTrouble(error) };
}

function firstBytes(socket: TLSSocket, signal: AbortSignal): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const abort = () => reject(signal.reason);
  if (signal.aborted) return Promise.reject(signal.reason);
  signal.addEventListener('abort', abort, { once: true });
  socket.once('data', () => resolve());
  socket.on('error', reject);
  socket.once('close', () => reject(Object.assign(new Error('closed without a response'), { code: 'ECONNRESET' })));
  socket.write(socket.alpnProtocol === 'h2' ? HTTP2_PREFACE : HTTP1_REQUEST);
  return promise.finally(() => signal.removeEventListener('abort', abort));
}
