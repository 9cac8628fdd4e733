import { z } from 'zod';
import { CLAUSES } from './clauses.ts';
import { Timestamp } from './fields.ts';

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

/** How many clients the status names. `total` counts all of them. */
export const MAX_NAMED_CLIENTS = 50;

/** Spec fields about clients and other access. All can be changed while the operation runs. */
export const CLIENT_SPEC_FIELDS = {
  waitForClientsSeconds: z.int().min(0).max(31_536_000).optional(),
  waivedClients: z.array(z.string().min(1).max(512)).max(200).optional(),
  keepTrusted: z
    .array(z.string().regex(/^[0-9a-f]{16}$/))
    .max(64)
    .optional(),
};

/** The clients that a rotation affects, as the logs last showed them. */
export const ClientsStatus = z.strictObject({
  /** The continuous period that all logs cover. Absent while a log cannot be read. */
  covered: z.strictObject({ from: Timestamp, to: Timestamp }).optional(),
  /** When the operation entered Issuing. */
  issuingAt: Timestamp.optional(),
  total: z.int().nonnegative(),
  /** Clients that used an old credential come first, most recent first. */
  list: z.array(
    z.strictObject({
      name: z.string(),
      api: ClientApi,
      credential: CredentialKind,
      state: ClientState,
      firstSeen: Timestamp,
      lastSeen: Timestamp,
      /** When the client last made a request with a credential that is old or unknown. */
      lastOldUse: Timestamp.optional(),
    }),
  ),
  /** The time of the last request from any client that was left out because the limit on callers was reached. */
  unlistedUseAt: Timestamp.optional(),
  limits: z.array(z.string()),
  /** The limits that complete logs would not have. */
  gaps: z.array(z.string()).optional(),
  /** The limit that says why a log could not be read. */
  problem: z.string().optional(),
});
export type ClientsStatus = z.infer<typeof ClientsStatus>;

/** One client in the status. */
export type ClientStatus = ClientsStatus['list'][number];

/** CRD descriptions of the spec and status fields about clients. */
export const CLIENT_DESCRIPTIONS = {
  'spec.waitForClientsSeconds':
    'Waits until no client has used an old credential for this long: before Issuing for certificates, and before Dropping for all credentials. Absent or 0 does not wait.',
  'spec.waivedClients':
    'Clients not to wait for: names from `status.clients`, with or without the `@address` at the end.',
  'spec.keepTrusted':
    'CAs and service-account keys that a rotation after a leak may leave trusted, by the 16 digits that `ichor cluster access` shows.',
  'status.clients': `The clients that the rotation affects (at most ${MAX_NAMED_CLIENTS}), from the audit log and the apid log, and the limits of those logs.`,
};

/** Reasons that concern clients and other access, with their advice. */
export const CLIENT_REASONS = {
  AwaitingClients: `Give the clients new credentials; ichor cluster clients shows who has switched. To proceed without one, run ichor operation resume --waive-client NAME. To stop waiting, ${CLAUSES.stopWaiting.cli} 0s.`,
  UnknownTrust: `A node trusts a CA or key that is not in the bundle, and a rotation would leave it in place. Remove it from the machine configs, but a CA only when and as ichor cluster status advises. If it is yours, give ${CLAUSES.keepTrusted.cli}. ichor cluster access lists them.`,
} as const;
