import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { type Client, connectivityState } from '@grpc/grpc-js';
import { firstHop, NO_CERTIFICATE_SENT, tunnel } from '../../net/index.ts';
import { CLOCKS_DIFFER } from '../../pki/errors.ts';
import { type Certificate, isWithheld } from '../../pki/index.ts';
import { CLOCKS_DIFFER_CODE, WITHHELD_CODE } from '../errors.ts';
import type { Identity } from '../machine.ts';
import { TransportFailure } from './failure.ts';
import { createGrpcClient } from './grpc-channel.ts';
import { type Endpoint, handshake, refusalOf, secureContext, servedChain } from './socket.ts';
import { alertText, clientRefusal, connectionTrouble, serverRefusal } from './trust.ts';

/** Time for TCP to connect: three SYNs. A firewall that drops packets shows only as this timeout. */
const CONNECT_MS = 4_000;

/** A grpc-js channel with exactly one connection, on which both sides have accepted each other's certificate. */
export interface Connection {
  readonly client: Client;
  /** False once it was closed, broke, or received a GOAWAY. */
  usable(): boolean;
  /** Closes the socket at once. */
  close(): void;
}

/**
 * Connects and waits until the channel is ready. apid sends its HTTP/2 settings only after it has
 * verified the client certificate, so no request has been sent when this fails (`not-done`).
 *
 * @throws {TransportFailure} `unreachable`, `untrusted-server`, `untrusted-client` or `maintenance`
 */
export function openConnection(endpoint: Endpoint, identity: Identity, signal: AbortSignal): Promise<Connection> {
  const context = secureContext(identity.trust, identity.credentials);
  return connect(endpoint, signal, async (socket) => {
    const { tls, reset } = await handshake(socket, endpoint, context, { alpn: ['h2'], signal });
    const refusal = refusalOf(tls);
    if (refusal === undefined) return tls;
    const [served] = servedChain(tls);
    reset();
    if (serverRefusal(refusal) === 'unknown-authority' && (await acceptsAnyone(endpoint, signal)))
      throw openToAnyone(served);
    throw untrustedServer(refusal, served, identity.trust, endpoint);
  }).catch((error: unknown) => {
    throw withheldFailure(error, identity) ?? clockFailure(error, identity, Date.now()) ?? error;
  });
}

/** A node that misses a certificate has not judged ours, so that is no refusal. */
function withheldFailure(error: unknown, { credentials }: Identity): TransportFailure | undefined {
  if (!(error instanceof TransportFailure) || clientRefusal(error.cause) !== 'no-certificate') return undefined;
  const why =
    credentials !== undefined && isWithheld(credentials.certificate)
      ? 'Node.js cannot present one to Talos that an ML-DSA CA has signed'
      : 'the server does not list its type of key or signature';
  return new TransportFailure('unreachable', 'not-done', `${NO_CERTIFICATE_SENT}: ${why}`, coded(WITHHELD_CODE));
}

/**
 * Connects without a client certificate, as trustd expects. The server is verified before anything is sent.
 *
 * @throws {TransportFailure} `unreachable` or `untrusted-server`
 */
export function openAnonymously(
  endpoint: Endpoint,
  trust: readonly Certificate[],
  signal: AbortSignal,
): Promise<Connection> {
  const context = secureContext(trust, undefined);
  return connect(endpoint, signal, async (socket) => {
    const { tls, reset } = await handshake(socket, endpoint, context, { alpn: ['h2'], signal });
    const refusal = refusalOf(tls);
    if (refusal === undefined) return tls;
    const [served] = servedChain(tls);
    reset();
    throw untrustedServer(refusal, served, trust, endpoint);
  });
}

/**
 * Detects clock skew. Go sends the alert "certificate expired" for both expired and not-yet-valid certificates. If the
 * certificate is valid by this host's clock, the clocks differ.
 */
export function clockFailure(
  error: unknown,
  { credentials, trust }: Identity,
  now: number,
): TransportFailure | undefined {
  if (!(error instanceof TransportFailure) || clientRefusal(error.cause) !== 'expired') return undefined;
  const chain = [credentials?.certificate, ...trust];
  if (!chain.every((each) => each !== undefined && each.notBefore <= now && now < each.notAfter)) return undefined;
  const detail = `${CLOCKS_DIFFER}: it is ${new Date(now).toISOString()} here, and the node rejected the dates of a client certificate that is valid now`;
  return new TransportFailure('untrusted-client', 'not-done', detail, coded(CLOCKS_DIFFER_CODE));
}

async function connect(
  endpoint: Endpoint,
  signal: AbortSignal,
  secure: (socket: Socket) => Promise<TLSSocket>,
): Promise<Connection> {
  signal.throwIfAborted();
  const closing = new AbortController();
  const { promise: failed, reject: fail } = Promise.withResolvers<never>();
  let isDialed = false;
  let tls: TLSSocket | undefined;

  async function onSocket(socket: Socket): Promise<TLSSocket> {
    socket.on('error', () => undefined);
    // Never let grpc-js reconnect, because a load balancer could send the second connection to another node.
    if (isDialed) throw new Error('Connection dropped');
    isDialed = true;
    try {
      const opened = await tunnel(socket, endpoint);
      clearTimeout(timer);
      // In TLS 1.3 the alert that rejects our certificate arrives after the handshake.
      tls = (await secure(opened)).on('error', fail);
      if (tls.alpnProtocol !== 'h2') throw coded('NO_APPLICATION_PROTOCOL');
      return tls;
    } catch (error) {
      fail(error);
      throw error;
    }
  }

  function close(): void {
    client.close();
    tls?.destroy();
    closing.abort();
  }

  const client = createGrpcClient(firstHop(endpoint), onSocket, closing.signal);
  const timer = setTimeout(() => fail(coded('ETIMEDOUT')), CONNECT_MS);
  const abort = (): void => fail(signal.reason);
  signal.addEventListener('abort', abort, { once: true });
  try {
    if (!(await Promise.race([failed, becomesReady(client)]))) {
      throw isDialed ? coded('ERR_CLOSED_AFTER_HANDSHAKE') : await dialError(client);
    }
    return { client, close, usable: () => client.getChannel().getConnectivityState(false) === connectivityState.READY };
  } catch (error) {
    close();
    throw connectFailure(error);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', abort);
  }
}

/** Connects, and returns whether the channel became ready. Unlike `waitForReady`, it stops at the first failure. */
async function becomesReady(client: Client): Promise<boolean> {
  const channel = client.getChannel();
  channel.getConnectivityState(true);
  let state = channel.getConnectivityState(false);
  do {
    await new Promise((resolve) => channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, resolve));
    state = channel.getConnectivityState(false);
  } while (state === connectivityState.CONNECTING);
  return state === connectivityState.READY;
}

/**
 * Finds out why the TCP connection failed by making a dummy call, because grpc-js reports the reason only in a call's
 * status. The channel has failed, so the call is never sent.
 */
function dialError(client: Client): Promise<Error> {
  const same = (bytes: Buffer): Buffer => bytes;
  return new Promise((resolve) => {
    client.makeUnaryRequest('/machine.MachineService/Version', same, same, Buffer.alloc(0), (error) => {
      resolve(coded(/\bE[A-Z_]{4,}\b/.exec(error?.details ?? '')?.[0] ?? 'the connection failed'));
    });
  });
}

function coded(code: string): Error {
  return Object.assign(new Error(code), { code });
}

function connectFailure(cause: unknown): TransportFailure {
  if (cause instanceof TransportFailure) return cause;
  const reason = clientRefusal(cause);
  if (reason === undefined) return new TransportFailure('unreachable', 'not-done', connectionTrouble(cause), cause);
  const detail = `the node rejected the client certificate (${reason}: ${alertText(cause)})`;
  return new TransportFailure('untrusted-client', 'not-done', detail, cause);
}

function untrustedServer(
  code: string,
  served: Certificate | undefined,
  trust: readonly Certificate[],
  { host, servername = host }: Endpoint,
): TransportFailure {
  if (serverRefusal(code) === 'wrong-name' && served !== undefined) {
    const names = new X509Certificate(served.der).subjectAltName?.replaceAll(/\b(DNS|IP Address):/g, '') ?? 'no name';
    const detail = `wrong-name (${code}): the node's certificate is from a trusted CA, but is valid for ${names}, not for ${servername}. Use one of those, or add ${servername} to machine.certSANs`;
    return new TransportFailure('untrusted-server', 'not-done', detail, coded(code));
  }
  const date = (ms: number): string => new Date(ms).toISOString();
  const what =
    served === undefined
      ? 'no certificate'
      : `certificate ${served.fingerprint} (issuer "${served.issuer}", valid ${date(served.notBefore)} to ${date(served.notAfter)})`;
  const trusted = trust.map(({ fingerprint }) => fingerprint).join(', ') || 'none';
  const cause = serverRefusal(code) === 'not-yet-valid' ? `${CLOCKS_DIFFER}: ` : '';
  const detail = `${cause}${serverRefusal(code)} (${code}): the node served ${what}; trusted CAs: ${trusted}`;
  return new TransportFailure('untrusted-server', 'not-done', detail, coded(code));
}

/** Talos admits anyone only in maintenance mode, and then serves this name. kube-apiserver always admits anyone. */
function openToAnyone(served: Certificate | undefined): TransportFailure {
  if (served?.subject === 'CN=maintenance-service.talos.dev') {
    const detail = 'the node is in maintenance mode and has no configuration; nothing was sent';
    return new TransportFailure('maintenance', 'not-done', detail);
  }
  const detail = `this endpoint is not the Talos API, whose usual port is 50000: the server identifies itself as ${JSON.stringify(served?.subject ?? '')}`;
  return new TransportFailure('unreachable', 'not-done', detail);
}

/** Whether the server accepts a client without a certificate. Sends no request. */
async function acceptsAnyone(endpoint: Endpoint, signal: AbortSignal): Promise<boolean> {
  const context = secureContext([], undefined);
  const secure = async (socket: Socket): Promise<TLSSocket> =>
    (await handshake(socket, endpoint, context, { alpn: ['h2'], signal })).tls;
  try {
    (await connect(endpoint, signal, secure)).close();
    return true;
  } catch {
    return false;
  }
}
