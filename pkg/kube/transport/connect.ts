import { Agent } from 'node:https';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { checkServerIdentity, connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import type { Clock } from '../../clock/index.ts';
import { dial, type ProxySetting, proxyNote, secured } from '../../net/index.ts';
import { type Certificate, certificatesInUse, toPkcs8, trusting, writeCertificates } from '../../pki/index.ts';
import type { Credentials } from './client.ts';
import { ConnectFailure, connectFailure } from './failure.ts';
import { type ClientIdentity, identityFor } from './identity.ts';

/** The settings that all connections of one client share, such as the server, trusted CAs and credentials. */
export interface Binding extends ProxySetting {
  readonly server: string;
  readonly host: string;
  readonly port: number;
  readonly trust: readonly Certificate[];
  readonly credentials: Credentials;
  readonly serverName: string | undefined;
  readonly tunnel: ((signal: AbortSignal) => Promise<Duplex>) | undefined;
  readonly connectDeadlineMs: number;
  /** How long a new connection rests after its handshake. */
  readonly pauseMs?: number;
  readonly clock: Clock;
  /** Aborted once, when the client is closed. */
  readonly closing: AbortController;
}

/** Close idle connections before the server does (after 90 s), so that it cannot close one as a request is sent. */
const IDLE_MS = 30_000;

/** Creates an HTTPS agent for one API server. With `keep: false`, each connection closes after its first call. */
export function createAgent(binding: Binding, options: { keep: boolean }): Agent {
  return new PinnedAgent(binding, options);
}

/** node:https pools the connections. This class verifies the server before any request is written to a socket. */
class PinnedAgent extends Agent {
  readonly #binding: Binding;

  constructor(binding: Binding, options: { keep: boolean }) {
    // TLS sessions are not cached, because a resumed session is not verified again. The socket limit of Node.js does
    // not count connections that are still opening, so `turns.ts` enforces the limit instead.
    super({ keepAlive: options.keep, maxCachedSessions: 0, timeout: IDLE_MS });
    this.#binding = binding;
  }

  override createConnection(_options: unknown, callback?: (error: Error | null, stream: Duplex) => void): undefined {
    // On an error, Node.js reads only the callback's first argument.
    openVerified(this.#binding).then(
      (socket) => callback?.(null, socket),
      (error: Error) => callback?.(error, undefined as unknown as Duplex),
    );
    return undefined;
  }
}

/**
 * Opens a TLS connection and verifies that a trusted CA issued the server's certificate for this address. Rejects with
 * a ConnectFailure.
 *
 * OpenSSL picks one issuer by name and key identifier. The old and new CA have the same name, so for a leaf without an
 * authority key identifier it may pick the wrong one and fail. In that case each CA is tried separately.
 */
export async function openVerified(binding: Binding): Promise<TLSSocket> {
  const identity = await identityFor(binding.credentials, binding.server);
  try {
    return await openOnce(binding, identity, binding.trust);
  } catch (error) {
    if (!(error instanceof ConnectFailure) || !error.issuerAmbiguous || binding.trust.length < 2) throw error;
    for (const ca of binding.trust) {
      try {
        return await openOnce(binding, identity, [ca]);
      } catch (again) {
        if (!(again instanceof ConnectFailure) || again.kind !== 'untrusted-server') throw again;
      }
    }
    throw error;
  }
}

async function openOnce(binding: Binding, identity: ClientIdentity, trust: readonly Certificate[]): Promise<TLSSocket> {
  const secureContext = contextOf(identity, trust);
  const stop = new AbortController();
  const onClosing = (): void => stop.abort(binding.closing.signal.reason);
  binding.closing.signal.addEventListener('abort', onClosing, { once: true });
  if (binding.closing.signal.aborted) onClosing();
  binding.clock.sleep(binding.connectDeadlineMs, stop.signal).then(
    () => stop.abort('deadline'),
    () => undefined,
  );
  let socket: Duplex | undefined;
  try {
    socket = await (binding.tunnel?.(stop.signal) ?? dial(binding, stop.signal));
    if (socket.errored) throw socket.errored;
    return await handshake(socket, binding, secureContext, stop.signal);
  } catch (error) {
    socket?.destroy();
    const state = {
      connected: socket !== undefined,
      trust: binding.trust,
      connectDeadlineMs: binding.connectDeadlineMs,
    };
    const failure = connectFailure(stop.signal.aborted ? stop.signal.reason : error, state);
    if (socket === undefined && binding.tunnel === undefined) failure.message += proxyNote(binding);
    throw failure;
  } finally {
    stop.abort();
    binding.closing.signal.removeEventListener('abort', onClosing);
  }
}

async function handshake(
  socket: Duplex,
  { host, serverName, pauseMs }: Binding,
  secureContext: SecureContext,
  signal: AbortSignal,
): Promise<TLSSocket> {
  const expectedName = serverName ?? host;
  let wrongName: Error | undefined;
  const tls = connect({
    socket,
    // An IP address is not sent as server name; it is verified against the IP SANs.
    ...(isIP(expectedName) === 0 && { servername: expectedName }),
    secureContext,
    ALPNProtocols: ['http/1.1'],
    // An untrusted server is rejected below. Node.js would drop the connection before we could report its certificate.
    rejectUnauthorized: false,
    checkServerIdentity: (_host, certificate) => {
      wrongName = checkServerIdentity(expectedName, certificate);
      return wrongName;
    },
  });
  await secured(tls, signal, pauseMs);
  if (tls.authorized) return tls;
  const facts = { unauthorized: tls.authorizationError, wrongName, peer: tls.getPeerX509Certificate(), expectedName };
  throw Object.assign(new Error('the server certificate is not trusted'), facts);
}

/** The TLS context for a CA list and a client certificate. It is cached per list until the certificate changes. */
function contextOf(identity: ClientIdentity, trust: readonly Certificate[]): SecureContext {
  const known = contexts.get(trust);
  const { certificatePem, key } = identity;
  if (known !== undefined && known.certificatePem === certificatePem && known.key === key) return known.context;
  const chain = certificatePem === undefined ? [] : certificatesInUse(certificatePem, 'the client certificate');
  const context = createSecureContext({
    ...trusting(trust, chain),
    minVersion: 'TLSv1.2',
    ...(certificatePem === undefined ? {} : { cert: writeCertificates(chain) }),
    // OpenSSL does not know Talos's PEM label for Ed25519 keys. PKCS#8 works for every algorithm.
    ...(key === undefined ? {} : { key: toPkcs8(key).expose() }),
  });
  contexts.set(trust, { certificatePem, key, context });
  return context;
}

/** The latest TLS context for each CA list. A context holds no sessions, so every connection is still verified. */
const contexts = new WeakMap<readonly Certificate[], ClientIdentity & { readonly context: SecureContext }>();
