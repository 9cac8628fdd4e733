import type { CaMaterial } from '../../../internal/simulator/material.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import { Secret, writeCertificates } from '../../../pkg/pki/index.ts';

/**
 * The kubeconfig that a control plane issues. It trusts the node's accepted CAs, and has a client certificate from the
 * issuing CA. It is cached by CA material, which many simulated clusters share.
 */
export function issueKubeconfig(mint: Mint, ca: CaMaterial, server: string): Secret<'kubeconfig'> {
  const known = issued.get(ca) ?? new Map<string, Secret<'kubeconfig'>>();
  const kubeconfig = known.get(server) ?? writeKubeconfig(mint, ca, server);
  issued.set(ca, known.set(server, kubeconfig));
  return kubeconfig;
}

const issued = new WeakMap<CaMaterial, Map<string, Secret<'kubeconfig'>>>();

function writeKubeconfig(mint: Mint, ca: CaMaterial, server: string): Secret<'kubeconfig'> {
  const leaf = mint.leaf(ca.issuing.fingerprint);
  const data = (text: string): string => Buffer.from(text).toString('base64');
  return Secret.of(
    'kubeconfig',
    [
      'apiVersion: v1',
      'kind: Config',
      'clusters:',
      '- name: simulated',
      '  cluster:',
      `    server: ${server}`,
      `    certificate-authority-data: ${data(writeCertificates(ca.accepted))}`,
      'users:',
      '- name: admin@simulated',
      '  user:',
      `    client-certificate-data: ${data(leaf.certificate.pem)}`,
      `    client-key-data: ${data(leaf.key.expose())}`,
      'contexts:',
      '- name: admin@simulated',
      '  context:',
      '    cluster: simulated',
      '    user: admin@simulated',
      'current-context: admin@simulated',
      '',
    ].join('\n'),
  );
}
