import { webcrypto } from 'node:crypto';
import { credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import { Pkcs10CertificateRequestGenerator } from '@peculiar/x509';
import { type Certificate, parseCertificate, parseCertificates } from '../../../pkg/pki/index.ts';
import { type CertificateResponse, SecurityServiceClient } from '../../../proto/generated/talos/security.ts';

const TRUSTD_PORT = 50_001;

/** The response of trustd: the node's certificate, and the CAs whose clients the node must accept. */
export interface TrustdAnswer {
  readonly leaf: Certificate;
  readonly accepted: readonly Certificate[];
}

/**
 * Requests a certificate from a control plane's trustd, as a worker's machined does, over a new connection without a
 * client certificate. Rejects with the gRPC error.
 */
export async function askTrustd(options: {
  readonly host: string;
  readonly trust: readonly Certificate[];
  readonly token: string;
}): Promise<TrustdAnswer> {
  const csr = await aRequest();
  const trust = Buffer.from(options.trust.map(({ pem }) => pem).join(''));
  // Use a server name, because Node.js prints a warning for an IP address. `probeTls` checks the names in certificates.
  const channel = credentials.createSsl(trust, null, null, { checkServerIdentity: () => undefined });
  const client = new SecurityServiceClient(`${options.host}:${TRUSTD_PORT}`, channel, {
    'grpc.ssl_target_name_override': 'trustd',
  });
  const metadata = new Metadata();
  metadata.set('token', options.token);
  try {
    const response = await new Promise<CertificateResponse>((resolve, reject) => {
      const done = (error: ServiceError | null, answer: CertificateResponse) =>
        error === null ? resolve(answer) : reject(error);
      client.certificate({ csr }, metadata, { deadline: Date.now() + 10_000 }, done);
    });
    return {
      leaf: parseCertificate(Buffer.from(response.crt).toString()),
      accepted: parseCertificates(Buffer.from(response.ca).toString()),
    };
  } finally {
    client.close();
  }
}

/** Builds a worker's CSR, which requests an organization that a worker must not get. */
async function aRequest(): Promise<Buffer> {
  const keys = await webcrypto.subtle.generateKey('Ed25519', true, ['sign', 'verify']);
  const request = await Pkcs10CertificateRequestGenerator.create({
    name: 'O=os:admin, CN=worker',
    keys,
    signingAlgorithm: { name: 'Ed25519' },
  });
  return Buffer.from(request.toString('pem'));
}
