import { once } from 'node:events';
import { createServer } from 'node:https';
import { json } from 'node:stream/consumers';
import { aCa, aLeaf } from '../../builders/certificates.ts';
import { denialOf, WEBHOOK } from '../../simulation/applications/world/api.ts';
import type { Pod } from '../../simulation/applications/world/model.ts';
import type { Api } from './apis.ts';

/** Serves the world's eviction webhook to the real API server, which words the refusals itself. */
export async function startWebhook(real: Api, twinOf: (name: string) => Pod | undefined): Promise<Disposable> {
  const now = Date.now();
  const ca = await aCa('kubernetes', { now });
  const { certificate, key } = await aLeaf(ca, { usages: ['server'], ips: ['127.0.0.1'], now });
  const server = createServer({ cert: certificate.pem, key: key.expose() }, async (call, reply) => {
    const { request, ...review } = Object(await json(call));
    const pod = twinOf(request.name);
    const status = pod && denialOf(pod);
    const response = { uid: request.uid, allowed: status === undefined, status };
    reply.setHeader('content-type', 'application/json').end(JSON.stringify({ ...review, response }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await real.send('POST', '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
    metadata: { name: WEBHOOK },
    webhooks: [
      {
        name: WEBHOOK,
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods/eviction'] }],
        clientConfig: { url: `https://127.0.0.1:${Object(server.address()).port}`, caBundle: btoa(ca.certificate.pem) },
      },
    ],
  });
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}
