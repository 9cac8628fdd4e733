import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
import { stringify } from 'yaml';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { createCa, issueLeaf } from '../../../pkg/pki/index.ts';
import { failure } from '../../simulator/kube/index.ts';
import { send } from '../kubernetes/http.ts';
import { type ObjectApi, serveUser } from '../kubernetes/objects.ts';
import { createPort } from '../kubernetes/port.ts';
import { ADMIN } from './api.ts';

const ADDRESS = '127.0.0.1';
const YEAR_MS = 365 * 86_400_000;

/** A management API that listens on a free loopback port. */
export interface ManagementServer extends AsyncDisposable {
  /** The text of the only kubeconfig that it accepts. */
  readonly kubeconfig: string;
}

/** Serves an API with a CA and a token of its own, so that no rotation of the lab affects it. */
export async function serveManagement(
  api: ObjectApi,
  { context, namespace }: { readonly context: string; readonly namespace: string },
): Promise<ManagementServer> {
  // TLS clients check the certificate against the host's clock, which need not be the API's.
  const times = [api.now(), createSystemClock().now()];
  const now = Math.min(...times) - 60_000;
  const ca = await createCa('kubernetes', { now });
  const validityMs = Math.max(...times) - now + YEAR_MS;
  const served = await issueLeaf(ca, { subject: { cn: context }, usages: ['server'], ips: [ADDRESS], now, validityMs });
  const token = randomBytes(32).toString('hex');
  const digestOf = (text = ''): Buffer => hash('sha256', text, 'buffer');
  const listening = Promise.withResolvers<number>();
  const port = createPort({
    address: ADDRESS,
    now: () => api.now(),
    onListening: listening.resolve,
    onFailure: listening.reject,
    onRequest(request, response) {
      if (timingSafeEqual(digestOf(request.headers.authorization), digestOf(`Bearer ${token}`)))
        serveUser(api, ADMIN, request, response).catch((error: Error) => response.destroy(error));
      else send(response, failure(401, 'Unauthorized', 'Unauthorized'));
    },
  });
  port.follow({ port: 0, material: { served, accepts: undefined }, instance: 1, isFrozen: false });
  const server = `https://${ADDRESS}:${await listening.promise}`;
  return {
    kubeconfig: stringify({
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: context, cluster: { server, 'certificate-authority-data': btoa(ca.certificate.pem) } }],
      users: [{ name: context, user: { token } }],
      contexts: [{ name: context, context: { cluster: context, user: context, namespace } }],
      'current-context': context,
    }),
    [Symbol.asyncDispose]: () => port.close(),
  };
}
