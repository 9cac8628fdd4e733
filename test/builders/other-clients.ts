import { request } from 'node:https';
import { credentials as grpcCredentials } from '@grpc/grpc-js';
import { fromKubeconfig } from '../../pkg/kube/index.ts';
import { joinAddress, splitAddress } from '../../pkg/net/index.ts';
import { toPkcs8, writeCertificates } from '../../pkg/pki/index.ts';
import { APID_PORT, parseTalosconfig, selectContext } from '../../pkg/talos/index.ts';
import { MachineServiceClient } from '../../proto/generated/talos/machine.ts';

/** Lists the namespaces over a new connection, as a program other than Ichor. Returns the HTTP status. */
export async function callKubernetes(kubeconfig: string, agent: string): Promise<number> {
  const { server, trust, credentials } = await fromKubeconfig(kubeconfig, { where: 'the kubeconfig' });
  if (credentials.kind !== 'certificate') throw new Error('expected a client certificate');
  const tls = {
    ca: writeCertificates(trust),
    cert: credentials.certificate.pem,
    key: toPkcs8(credentials.key).expose(),
  };
  return new Promise((resolve, reject) => {
    const options = { ...tls, agent: false, headers: { 'user-agent': agent } };
    request(`${server}/api/v1/namespaces`, options, (reply) => resolve(reply.resume().statusCode ?? 0))
      .on('error', reject)
      .end();
  });
}

/** Asks the first endpoint for its version over a new connection, as a program other than Ichor. */
export function callTalos(talosconfig: string, agent: string): Promise<void> {
  const { endpoints, trust, credentials } = selectContext(
    parseTalosconfig(talosconfig, 'the talosconfig'),
    'the talosconfig',
  );
  const [ca, key, certificate] = [
    writeCertificates(trust),
    toPkcs8(credentials.key).expose(),
    credentials.certificate.pem,
  ];
  const client = new MachineServiceClient(
    joinAddress(splitAddress(endpoints[0] ?? '', APID_PORT)),
    grpcCredentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(certificate), {
      // grpc-js sends the address as the server name, which Node refuses for an IP address.
      checkServerIdentity: () => undefined,
    }),
    { 'grpc.primary_user_agent': agent, 'grpc.enable_http_proxy': 0, 'grpc.ssl_target_name_override': 'talos' },
  );
  return new Promise<void>((resolve, reject) => {
    client.version({}, (error) => (error ? reject(error) : resolve()));
  }).finally(() => client.close());
}
