import { type Certificate, kubernetesAdminProfile, talosAdminProfile, writeCertificates } from '../../pkg/pki/index.ts';
import { proxyField, writeTalosconfig } from '../../pkg/talos/index.ts';
import type { LabWorld } from './served.ts';

/** The inputs for an admin kubeconfig. */
export interface KubeconfigParts {
  readonly clusterName: string;
  /** The URL of the Kubernetes API, such as `https://127.77.1.10:6443`. */
  readonly server: string;
  readonly proxy?: string | undefined;
  readonly trust: readonly Certificate[];
  readonly certificate: Certificate;
  /** The private key, PEM. */
  readonly key: string;
}

/** A kubeconfig as `talosctl kubeconfig` writes it: one cluster, one user, all inline. */
export function kubeconfigText({ clusterName, server, proxy, trust, certificate, key }: KubeconfigParts): string {
  const data = (text: string): string => Buffer.from(text).toString('base64');
  const user = `admin@${clusterName}`;
  return [
    'apiVersion: v1',
    'kind: Config',
    'clusters:',
    `- name: ${clusterName}`,
    '  cluster:',
    `    server: ${server}`,
    ...(proxy === undefined ? [] : [`    proxy-url: ${proxy}`]),
    `    certificate-authority-data: ${data(writeCertificates(trust))}`,
    'users:',
    `- name: ${user}`,
    '  user:',
    `    client-certificate-data: ${data(certificate.pem)}`,
    `    client-key-data: ${data(key)}`,
    'contexts:',
    '- context:',
    `    cluster: ${clusterName}`,
    '    namespace: default',
    `    user: ${user}`,
    `  name: ${user}`,
    `current-context: ${user}`,
    '',
  ].join('\n');
}

/** The administrator's talosconfig of a lab: every control plane as endpoint, the first one as node. */
export async function adminTalosconfig(
  { world, certificates, network }: LabWorld,
  clusterName: string,
  certificate: Certificate = world.bundle.talos.certificate,
  trust: readonly Certificate[] = [certificate],
): Promise<string> {
  const endpoints = world.planes().map((machine) => machine.address);
  const credentials = await certificates.issue(certificate.fingerprint, talosAdminProfile({ now: world.clock.now() }));
  const context = {
    endpoints,
    nodes: endpoints.slice(0, 1),
    trust,
    credentials,
    rest: proxyField(network.proxy),
  };
  return writeTalosconfig({ context: clusterName, contexts: { [clusterName]: context } });
}

/** The administrator's kubeconfig of a lab. */
export async function adminKubeconfig(
  { world, certificates, endpoint, network }: LabWorld,
  clusterName: string,
): Promise<string> {
  const ca = world.bundle.kubernetes.certificate;
  const admin = await certificates.issue(ca.fingerprint, kubernetesAdminProfile({ now: world.clock.now() }));
  return kubeconfigText({
    clusterName,
    server: `https://${endpoint.address}:${endpoint.port}`,
    proxy: network.proxy,
    trust: [ca],
    certificate: admin.certificate,
    key: admin.key.expose(),
  });
}
