import { createContextValues } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import { RotationService } from '../../proto/generated/ichor/v1/service_pb.ts';
import type { Access, Caller } from './access/access.ts';
import { AUTHENTICATE, identify } from './access/gate.ts';
import { BASE_POLICY, builtUiDirectory, loadAssets, type Reply, textReply } from './assets.ts';
import { translateErrors } from './errors.ts';
import { createIntake } from './intake.ts';
import { MAX_BODY_BYTES } from './limits.ts';
import { type ListenAddress, type Listener, listen, type RequestHandler } from './listener.ts';
import { answerResent } from './resent.ts';
import { createService, type ServiceOptions } from './service.ts';

export interface ServerOptions extends ServiceOptions {
  readonly access: Access;
  readonly address: ListenAddress;
  /** Defaults to the UI that was built with this program. */
  readonly uiDirectory?: string;
}

const HEADERS = {
  'Content-Security-Policy': BASE_POLICY,
  'Cache-Control': 'no-store',
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  // The UI tells Ichor's errors from a proxy's by this header.
  'Ichor-Response': 'true',
  'Referrer-Policy': 'same-origin',
  'X-Content-Type-Options': 'nosniff',
};

/** Serves the web UI and its API until it is disposed of. */
export async function startServer(options: ServerOptions): Promise<Listener> {
  const { address, access, log } = options;
  const assets = await loadAssets(options.uiDirectory ?? builtUiDirectory());
  const intake = createIntake(access);
  const accepted = new WeakMap<object, () => Promise<Caller>>();
  const route = connectNodeAdapter({
    routes: (router) => router.service(RotationService, createService(options)),
    contextValues: (request) =>
      createContextValues().set(AUTHENTICATE, accepted.get(request) ?? AUTHENTICATE.defaultValue),
    requestGate: async (context) => void (await identify(context)),
    interceptors: [translateErrors(log, options.fleet), answerResent()],
    readMaxBytes: MAX_BODY_BYTES,
    // Reject unknown fields, so that a misspelled `caTargets` does not start a rotation of the default targets.
    jsonOptions: { ignoreUnknownFields: false },
    fallback({ method, url = '/', headers }, response) {
      const [path = '/'] = url.split('?');
      const isRead = method === 'GET' || method === 'HEAD';
      send(
        response,
        isRead ? assets(path, /\bgzip\b/.test(String(headers['accept-encoding']))) : textReply(404, 'Not found.'),
      );
    },
  });
  const scheme = 'tls' in address ? 'https' : 'http';
  const handler: RequestHandler = (request, response) => {
    const authenticate = intake.accept(request, response);
    if (authenticate === undefined) return;
    accepted.set(request, authenticate);
    for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
    const { origin } = request.headers;
    const host = String(request.headers[':authority'] ?? request.headers.host ?? '');
    if (!URL.canParse(`${scheme}://${host}`) || !access.allowsHost(host))
      return send(response, textReply(403, 'This Host is not allowed.'));
    if (origin !== undefined && origin !== `${scheme}://${host}`)
      return send(response, textReply(403, 'Cross-origin requests are not allowed.'));
    try {
      route(request, response);
    } catch {
      // Answer 400 if the RPC adapter throws on a header that it cannot convert, rather than crash during a rotation.
      send(response, textReply(400, 'The request is malformed.'));
    }
  };
  return listen(address, handler, log);
}

function send(response: Parameters<RequestHandler>[1], { status, headers, body }: Reply): void {
  response.statusCode = status;
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  response.end(body);
}
