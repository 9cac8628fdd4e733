import type { Mint } from '../../../internal/simulator/mint.ts';
import { NO_CERTIFICATE_SENT } from '../../../pkg/net/index.ts';
import { type CertificateAndKey, type Fingerprint, verifyChain } from '../../../pkg/pki/index.ts';
import { TalosError, WITHHELD_CODE } from '../../../pkg/talos/errors.ts';

/** The CA that a client's certificate leads to, directly or through one intermediate that the client presents. */
export function anchorOf(mint: Mint, { certificate, intermediates }: CertificateAndKey): Fingerprint | undefined {
  const signer =
    intermediates && verifyChain(certificate, intermediates, { now: certificate.notBefore, usage: 'client' });
  return mint.issuerOf(certificate) ?? (signer?.ok ? mint.issuerOf(signer.root) : undefined);
}

/** The error of the real client, whose OpenSSL sends Go no certificate that an ML-DSA CA has signed. */
export function withheld(call: string, machine: string): TalosError {
  const cause = Object.assign(new Error(WITHHELD_CODE), { code: WITHHELD_CODE });
  return new TalosError({
    kind: 'unreachable',
    machine,
    call,
    outcome: 'not-done',
    detail: NO_CERTIFICATE_SENT,
    cause,
  });
}
