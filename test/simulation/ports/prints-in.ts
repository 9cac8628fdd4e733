import { once } from '../../../internal/simulator/kube/shared.ts';
import { parseCertificates } from '../../../pkg/pki/index.ts';

/** The fingerprints of the certificates in a pod's `ca.crt`, which may be empty. */
export const printsIn = once((pem) => (pem === '' ? [] : parseCertificates(pem).map(({ fingerprint }) => fingerprint)));
