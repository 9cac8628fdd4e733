import type { Socket } from 'node:net';
import { createServer as createTlsServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import {
  type Certificate,
  type CertificateAndKey,
  everyKeyType,
  toPkcs8,
  type VerifyReason,
  verifyChain,
} from '../../pkg/pki/index.ts';
import { servedChain } from '../../pkg/talos/transport/socket.ts';
import { HOST_NETWORK, type LabNetwork, type Listener } from './network.ts';
import { type AlertName, CIPHERS, sealedAlert } from './tls-alert.ts';
import { type Wire, wireOver } from './wire.ts';

/** The certificates that a process has loaded. A connection uses those that were loaded at its handshake. */
export interface TlsMaterial {
  /** The serving certificate and its key. `behind` is the rest of its chain. */
  readonly served: CertificateAndKey;
  readonly behind?: readonly Certificate[];
  /** The CAs of the clients that it accepts. Undefined if it requests no client certificate. */
  readonly accepts: readonly Certificate[] | undefined;
  /**
   * Also admits clients with no certificate or an untrusted one, as kube-apiserver does. Their `certificate` is
   * undefined.
   */
  readonly isOptional?: boolean;
}

/** A client that passed the TLS handshake. */
export interface TlsClient {
  readonly socket: TLSSocket;
  readonly certificate: Certificate | undefined;
}

/** One port of a machine over TLS 1.3. */
export interface TlsListener extends Listener {
  /** Uses new certificates from the next handshake on. Open connections are not affected. */
  use(material: TlsMaterial): void;
  /** Simulates total packet loss: existing connections stall and new ones get no response. `thaw` resets them all. */
  freeze(): void;
  thaw(): void;
  /** Ends the listener and every connection at once. */
  close(): Promise<void>;
}

/** How a port is served. */
export interface TlsListenerOptions {
  /** Defaults to the host's. */
  readonly network?: LabNetwork | undefined;
  readonly address: string;
  readonly port: number;
  readonly material: TlsMaterial;
  readonly alpn: readonly string[];
  /** The time against which client certificates are validated, in milliseconds since the epoch. */
  now(): number;
  onClient(client: TlsClient): void;
  /** Called when a client is rejected, with the message that Go would log. */
  onRefusal?(detail: string): void;
}

/** Starts listening immediately. Each connection uses the TLS material that is current when it is accepted. */
export function createTlsListener(options: TlsListenerOptions): TlsListener {
  let { material } = options;
  let isFrozen = false;
  const wires = new Set<Wire>();
  const held = new Set<Socket>();

  function accept(raw: Socket): void {
    raw.setNoDelay(true);
    if (isFrozen) {
      held.add(raw.on('error', () => undefined).on('close', () => held.delete(raw)));
      return;
    }
    const wire = wireOver(raw);
    wires.add(wire);
    // A frozen wire keeps its socket open after its stream has closed, so only the socket's end counts.
    raw.on('close', () => wires.delete(wire));
    admit(wire, raw, { ...options, material });
  }

  const listener = (options.network ?? HOST_NETWORK).listen({ host: options.address, port: options.port }, accept);

  return {
    ...listener,
    use(next) {
      if (isSame(material, next)) return;
      material = next;
    },
    freeze() {
      isFrozen = true;
      for (const wire of wires) wire.freeze();
    },
    thaw() {
      isFrozen = false;
      for (const wire of wires) wire.reset();
      for (const raw of held) raw.resetAndDestroy();
    },
    close() {
      const closed = listener.close();
      // Close gracefully, as an exiting process does, so that clients can still read what was sent.
      for (const wire of wires) wire.hangUp();
      for (const raw of held) raw.destroy();
      return closed;
    },
  };
}

/**
 * Runs one handshake and verifies the client. Each connection gets its own TLS server, so its certificates and traffic
 * secret cannot be confused with another's.
 */
function admit(wire: Wire, raw: Socket, { material, alpn, now, onClient, onRefusal }: TlsListenerOptions): void {
  const asks = material.accepts !== undefined;
  let secret: Buffer | undefined;
  const server = createTlsServer({
    ...contextOf(material),
    ...everyKeyType(),
    requestCert: asks,
    rejectUnauthorized: false,
    ALPNProtocols: [...alpn],
  });
  server.on('keylog', (line: Buffer) => {
    const found = /^SERVER_TRAFFIC_SECRET_0 \S+ (\S+)/.exec(line.toString('latin1'))?.[1];
    if (found !== undefined) secret = Buffer.from(found, 'hex');
  });
  // Drop a client that disconnects or does not speak TLS, without reporting an error.
  server.on('tlsClientError', () => wire.stream.destroy());
  server.on('secureConnection', (socket: TLSSocket) => {
    socket.on('error', () => undefined);
    // Copy the client's address from the TCP socket, because the TLS socket wraps a plain stream that has none.
    Object.defineProperties(socket, {
      remoteAddress: { value: raw.remoteAddress },
      remotePort: { value: raw.remotePort },
    });
    const chain = asks ? servedChain(socket) : [];
    const [certificate] = chain;
    const verdict = asks ? judge(chain, material.accepts ?? [], now()) : undefined;
    if (verdict !== undefined && material.isOptional !== true) {
      onRefusal?.(verdict.detail);
      // Defer the TLS alert, because it must follow the session tickets, which Node.js sends after this callback.
      setImmediate(() =>
        wire.refuse((sent) => (secret && sealedAlert(verdict.alert, secret, sent)) ?? Buffer.alloc(0)),
      );
      return;
    }
    wire.forget();
    onClient({ socket, certificate: verdict === undefined ? certificate : undefined });
  });
  server.emit('connection', wire.stream);
}

const BY_REASON: Readonly<Partial<Record<VerifyReason, AlertName>>> = {
  'no-roots': 'unknown-ca',
  'unknown-issuer': 'unknown-ca',
  'bad-signature': 'unknown-ca',
  expired: 'certificate-expired',
  'not-yet-valid': 'certificate-expired',
};

/** Verifies a client certificate and chooses the alert, as Go's `crypto/tls` does (`processCertsFromClient`). */
function judge(
  [certificate, ...intermediates]: readonly Certificate[],
  accepts: readonly Certificate[],
  now: number,
): { readonly alert: AlertName; readonly detail: string } | undefined {
  if (certificate === undefined) {
    return { alert: 'certificate-required', detail: "tls: client didn't provide a certificate" };
  }
  const found = verifyChain(certificate, accepts, { now, usage: 'client' });
  if (found.ok) return undefined;
  const issuer = verifyChain(
    certificate,
    intermediates.filter(({ isCa }) => isCa),
    { now, usage: 'client' },
  );
  const others = intermediates.filter((each) => issuer.ok && each !== issuer.root);
  if (issuer.ok && judge([issuer.root, ...others], accepts, now) === undefined) return undefined;
  return {
    alert: BY_REASON[found.reason] ?? 'bad-certificate',
    detail: `tls: failed to verify certificate: ${found.message}`,
  };
}

function contextOf({ served, behind = [], accepts }: TlsMaterial): SecureContextOptions {
  return {
    cert: [served.certificate, ...behind].map(({ pem }) => pem).join(''),
    key: toPkcs8(served.key).expose(),
    // These CAs only supply the names in the certificate request. `judge` does the verification.
    ca: (accepts ?? []).map(({ pem }) => pem),
    minVersion: 'TLSv1.3',
    // Go takes RSA keys from 1024 bits, which is OpenSSL's level 1.
    ciphers: `${CIPHERS}:HIGH:@SECLEVEL=1`,
  };
}

function isSame(a: TlsMaterial, b: TlsMaterial): boolean {
  const names = ({ served, behind = [], accepts, isOptional }: TlsMaterial): string =>
    JSON.stringify([
      served.certificate.fingerprint,
      behind.map(({ fingerprint }) => fingerprint),
      accepts?.map(({ fingerprint }) => fingerprint) ?? null,
      isOptional ?? false,
    ]);
  return a === b || names(a) === names(b);
}
