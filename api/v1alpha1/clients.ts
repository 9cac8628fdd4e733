import { z } from 'zod';

/** The APIs whose logs name their clients. */
export const ClientApi = z.enum(['kubernetes', 'talos']);
export type ClientApi = z.infer<typeof ClientApi>;

/**
 * How a client authenticated. `token` is a service-account token that no kubelet renews, and `pod-token` one that a
 * kubelet does. `external` is OIDC, a webhook or a front proxy. `rejected` is a request that failed authentication.
 */
export const CredentialKind = z.enum([
  'certificate',
  'token',
  'pod-token',
  'bootstrap-token',
  'external',
  'rejected',
  'unknown',
]);
export type CredentialKind = z.infer<typeof CredentialKind>;

/**
 * What a rotation means for a client. `old`: it last used a credential that is being replaced. `switched`: it last used
 * a new one. `unknown`: the log cannot tell. `needs-ca`: its credential stays, but it must trust the new Kubernetes CA.
 */
export const ClientState = z.enum(['old', 'unknown', 'needs-ca', 'switched']);
export type ClientState = z.infer<typeof ClientState>;

/** Lists the SHA-256 fingerprints of the Kubernetes client certificates that Ichor handed out, separated by commas. */
export const ISSUED_ANNOTATION = 'ichor.maesh.dev/issued-certificates';
