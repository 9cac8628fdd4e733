import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server, type Http2ServerRequest } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import { type Certificate, certificateFromDer } from '../../../pkg/pki/index.ts';
import { createTlsListener, type TlsListener, type TlsListenerOptions, type TlsMaterial } from '../tls-listener.ts';

/** An HTTP/1.1 or HTTP/2 request. */
export type Request = IncomingMessage | Http2ServerRequest;
/** An HTTP response. The HTTP/2 response has the same methods. */
export type Response = ServerResponse;

/** A listening process and its TLS material. Its port does not change while it runs. */
export interface Process {
  readonly port: number;
  readonly material: TlsMaterial;
  readonly instance: number;
  readonly isFrozen: boolean;
}

/** An HTTPS port that opens and closes with its process. */
export interface Port {
  /**
   * Uses the process's TLS material from the next handshake on. If `state` is undefined, it closes the port and all
   * connections. A new `instance` is a restarted process, so existing connections are closed. Cheap if nothing changed.
   */
  follow(state: Process | undefined): void;
  /** Closes the port permanently. */
  close(): Promise<void>;
}

/** The address and handlers of a port. */
export interface PortOptions extends Pick<TlsListenerOptions, 'network' | 'address'> {
  /** Returns the current time, in milliseconds since the epoch. */
  now(): number;
  onRequest(request: Request, response: Response, certificate: Certificate | undefined): void;
  /** Called with the port that was bound, which the system chooses if the process asks for port 0. */
  onListening?(port: number): void;
  /** Called if the port cannot be opened. */
  onFailure(error: Error): void;
}

/** Idle connections stay open for 90 seconds, as in kube-apiserver. */
const IDLE_MS = 90_000;

/** Creates a port that stays closed until `follow` is called with a process. */
export function createPort(options: PortOptions): Port {
  const known = new WeakMap<object, Certificate | undefined>();
  const answer = (request: Request, response: Response): void =>
    options.onRequest(request, response, certificateOf(request, known));
  const http1 = createServer({ keepAliveTimeout: IDLE_MS }, answer);
  const http2 = createHttp2Server((request, response) => answer(request, response as unknown as Response));
  // Ignore HTTP/2 session errors, which occur when a client drops its connection mid-request.
  http2.on('sessionError', () => undefined);
  let open: { readonly listener: TlsListener; readonly instance: number; isFrozen: boolean } | undefined;
  let closing: Promise<void> = Promise.resolve();
  let wanted: Process | undefined;
  let isEnded = false;

  function listen(): void {
    if (wanted === undefined || open !== undefined || isEnded) return;
    const listener = createTlsListener({
      network: options.network,
      address: options.address,
      port: wanted.port,
      material: wanted.material,
      alpn: ['h2', 'http/1.1'],
      now: options.now,
      onClient({ socket }) {
        // HTTP/2 waits until `secureConnecting` is false, but Node.js clears it only on its own TLS server's sockets.
        Object.assign(socket, { secureConnecting: false });
        (socket.alpnProtocol === 'h2' ? http2 : http1).emit('connection', socket);
      },
    });
    open = { listener, instance: wanted.instance, isFrozen: false };
    listener.ready.then(
      () => options.onListening?.(listener.port()),
      (error: Error) => {
        open = undefined;
        options.onFailure(error);
      },
    );
    freeze();
  }

  function freeze(): void {
    if (open === undefined || wanted === undefined || open.isFrozen === wanted.isFrozen) return;
    open.isFrozen = wanted.isFrozen;
    if (open.isFrozen) open.listener.freeze();
    else open.listener.thaw();
  }

  function shut(): void {
    if (open === undefined) return;
    const { listener } = open;
    open = undefined;
    closing = listener.close();
  }

  return {
    follow(state) {
      wanted = state;
      if (state === undefined || open?.instance !== state.instance) shut();
      if (state === undefined) return;
      if (open === undefined) {
        // Wait for the previous listener to release the port.
        void closing.then(listen);
        return;
      }
      open.listener.use(state.material);
      freeze();
    },
    close() {
      isEnded = true;
      shut();
      return closing;
    },
  };
}

/** The unverified client certificate from the handshake, cached for each connection. */
function certificateOf(request: Request, known: WeakMap<object, Certificate | undefined>): Certificate | undefined {
  const connection = 'authority' in request ? (request.stream.session ?? request.stream) : request.socket;
  if (known.has(connection)) return known.get(connection);
  // Read the client certificate. With HTTP/2, `request.socket` is a proxy that passes this call to the TLS socket.
  const raw = (request.socket as TLSSocket).getPeerX509Certificate()?.raw;
  const certificate = raw === undefined ? undefined : certificateFromDer(raw);
  known.set(connection, certificate);
  return certificate;
}
