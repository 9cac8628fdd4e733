import type { CertificateAndKey } from '../../pkg/pki/index.ts';
import { probeTls, type TlsProbe, type TlsProbeOptions } from '../../pkg/talos/index.ts';

/** Whether a server rejects a credential, with the TLS probe results from which {@link proveRefused} concluded that. */
export interface RefusalProof {
  readonly refused: boolean;
  /** The result for the credential under test. */
  readonly probe: TlsProbe;
  /** The results for a credential that should be accepted, probed before and after the one under test. */
  readonly control: readonly [TlsProbe, TlsProbe];
}

/**
 * Checks that a server rejects a credential. The server must also accept a control credential just before and just
 * after, because one that is down, shutting down or unreachable fails every credential.
 *
 * @param options `credentials` should be rejected, and `control` should be accepted
 */
export async function proveRefused(
  options: TlsProbeOptions & { readonly credentials: CertificateAndKey; readonly control: CertificateAndKey },
): Promise<RefusalProof> {
  const before = await probeTls({ ...options, credentials: options.control });
  const probe = await probeTls(options);
  const after = await probeTls({ ...options, credentials: options.control });
  const alive = before.verdict === 'accepted' && after.verdict === 'accepted';
  return { refused: alive && isRefusal(probe), probe, control: [before, after] };
}

function isRefusal(probe: TlsProbe): boolean {
  if (probe.verdict === 'closed') return true;
  // A rejection for the validity period does not show that the server distrusts the CA.
  return probe.verdict === 'untrusted-client' && probe.reason !== 'expired' && probe.reason !== 'not-yet-valid';
}
