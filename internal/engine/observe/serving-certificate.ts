import { type KubeClient, listSigningRequests } from '../../../pkg/kube/index.ts';
import { type Certificate, scanCertificates } from '../../../pkg/pki/index.ts';
import { isTalosError, type TalosMachine } from '../../../pkg/talos/index.ts';
import type { ServingRequest } from '../../rotation/observation.ts';

/**
 * Matches a config that may turn on signed kubelet serving certificates, so that other nodes skip two file reads. A
 * false match is harmless: such a kubelet has a self-signed certificate.
 */
const MAY_BOOTSTRAP = /serverTLSBootstrap|rotate-server-certificates/;

const BOOTSTRAPS = /^[^#\n]*(serverTLSBootstrap|rotate-server-certificates)["']?\s*:\s*["']?true/m;

/** Whether a config turns on signed serving certificates, in the usual spelling. Good enough for a note in a plan. */
export function usesServerTlsBootstrap(config: string): boolean {
  return MAY_BOOTSTRAP.test(config) && BOOTSTRAPS.test(config);
}

const CERTIFICATE_BLOCK = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\r?\n/;

/**
 * Whether a kubelet still waits for a serving certificate from the new CA. Talos empties the kubelet's PKI directory when
 * the old CA is dropped. The files are read over the Talos API, because port 10250 is often firewalled.
 */
export async function lacksServingCertificate(
  client: Pick<TalosMachine, 'readFile'>,
  config: string,
  isFromNewCa: (certificate: Certificate) => boolean,
): Promise<boolean> {
  if (!MAY_BOOTSTRAP.test(config)) return false;
  const issued = await readCertificate(client, 'kubelet-server-current.pem');
  if (issued !== undefined) return !isFromNewCa(issued);
  return (await readCertificate(client, 'kubelet.crt')) === undefined;
}

async function readCertificate(client: Pick<TalosMachine, 'readFile'>, file: string): Promise<Certificate | undefined> {
  try {
    const bytes = await client.readFile(`/var/lib/kubelet/pki/${file}`, { deadlineMs: 10_000 });
    // The file may hold the private key too, which is not parsed or kept.
    return scanCertificates(CERTIFICATE_BLOCK.exec(bytes.toString('utf8'))?.[0] ?? '').certificates[0];
  } catch (error) {
    if (isTalosError(error, 'not-found', 'refused')) return undefined;
    throw error;
  }
}

/** Requests for kubelet serving certificates that were not signed, oldest first. */
export async function readServingRequests(client: KubeClient): Promise<ServingRequest[]> {
  return (await listSigningRequests(client))
    .filter(({ signer, state }) => signer === 'kubernetes.io/kubelet-serving' && state !== 'issued')
    .map(({ requester, name, state, createdAt = 0 }) => ({
      node: requester.replace(/^system:node:/, ''),
      name,
      state,
      createdAt,
    }));
}
