import { once } from 'node:events';
import { Agent } from 'node:https';
import { isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { checkServerIdentity, connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import type { Clock } from '../clock/index.ts';
import { dial } from '../net/index.ts';
import { type Certificate, toPkcs8 } from '../pki/index.ts';
import type { Credentials } from './client.ts';
import { ConnectFailure, connectFailure } from './failure.ts';
import { type ClientIdentity, identityFor } from './identity.ts';

/** What every connection of one client shares. */
export interface Binding {
  readonly server: string;
  readonly host: string;
  readonly port: number;
  readonly trust: readonly Certificate[];
  readonly credentials: Credentials;
  readonly serverName: string | undefined;
  readonly proxy: string | undefined;
  readonly tunnel: ((signal: AbortSignal) => Promise<Duplex>) | undefined;
  readonly connectDeadlineMs: number;
  readonly clock: Clock;
  /** Aborted once, when the client is closed. */
  readonly closing: AbortController;
}

/** A kept connection that nobody used for so long is closed by us, before the server (90 s) can close it under a request. */
const IDLE_MS = 30_000;

/** Agent that opens connections of one binding; `keep: false` closes each after its first call. */
export function createAgent(binding: Binding, options: { keep: boolean }): Agent {
  return new PinnedAgent(binding, options);
}

/** node:https does pooling; verification happens here, before a byte of a request is handed to a socket. */
class PinnedAgent extends Agent {
  readonly #binding: Binding;

  constructor(binding: Binding, options: { keep: boolean }) {
    // No TLS session is kept: a resumed session is not verified again. Node's own limit of sockets does not count
    // connections that are still being made, so the limit is in `turns.ts`.
    super({ keepAlive: options.keep, maxCachedSessions: 0, timeout: IDLE_MS });
    this.#binding = binding;
  }

  override createConnection(_options: unknown, callback?: (error: Error | null, stream: Duplex) => void): undefined {
    // On an error Node looks at the first argument alone.
    openVerified(this.#binding).then(
      (socket) => callback?.(null, socket),
      (error: Error) => callback?.(error, undefined as unknown as Duplex),
    );
    return undefined;
  }
}

/**
 * A TLS connection whose server is proved to be this address by one of the trusted CAs. Rejects with a ConnectFailure.
 *
 * OpenSSL looks for an issuer by name and key identifier, and takes one. Old and new CA share their name, so for a leaf
 * without an authority key identifier it may take the wrong one and give up: then each CA is tried alone.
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
    return await handshake(socket, binding.serverName ?? binding.host, secureContext, stop.signal);
  } catch (error) {
    socket?.destroy();
    const state = {
      connected: socket !== undefined,
      trust: binding.trust,
      connectDeadlineMs: binding.connectDeadlineMs,
    };
    throw connectFailure(stop.signal.aborted ? stop.signal.reason : error, state);
  } finally {
    stop.abort();
    binding.closing.signal.removeEventListener('abort', onClosing);
  }
}

async function handshake(
  socket: Duplex,
  expectedName: string,
  secureContext: SecureContext,
  signal: AbortSignal,
): Promise<TLSSocket> {
  let wrongName: Error | undefined;
  const tls = connect({
    socket,
    // An IP address is not sent as server name; it is verified against the IP SANs.
    ...(isIP(expectedName) === 0 && { servername: expectedName }),
    secureContext,
    ALPNProtocols: ['http/1.1'],
    // We refuse by ourselves below: Node would drop the connection without letting us say which certificate it saw.
    rejectUnauthorized: false,
    checkServerIdentity: (_host, certificate) => {
      wrongName = checkServerIdentity(expectedName, certificate);
      return wrongName;
    },
  });
  // The request on this connection reports later errors.
  tls.on('error', () => undefined);
  await once(tls, 'secureConnect', { signal });
  if (tls.authorized) return tls;
  const facts = { unauthorized: tls.authorizationError, wrongName, peer: tls.getPeerX509Certificate(), expectedName };
  throw Object.assign(new Error('the server certificate is not trusted'), facts);
}

/** Trust and client certificate in OpenSSL's form, made once for each list of CAs while the certificate stays. */
function contextOf(identity: ClientIdentity, trust: readonly Certificate[]): SecureContext {
  const known = contexts.get(trust);
  const { certificatePem, key } = identity;
  if (known !== undefined && known.certificatePem === certificatePem && known.key === key) return known.context;
  const context = createSecureContext({
    ca: trust.map((ca) => ca.pem),
    // As in Go, a trusted CA need not be a root.
    allowPartialTrustChain: true,
    minVersion: 'TLSv1.2',
    ...(certificatePem === undefined ? {} : { cert: certificatePem }),
    // OpenSSL does not know Talos's label for Ed25519 keys; PKCS#8 suits every algorithm.
    ...(key === undefined ? {} : { key: toPkcs8(key).expose() }),
  });
  contexts.set(trust, { certificatePem, key, context });
  return context;
}

/** The last context of each list: it holds no session, so every connection made with it is verified by itself. */
const contexts = new WeakMap<readonly Certificate[], ClientIdentity & { readonly context: SecureContext }>();
