/**
 * The categories of failure that callers branch on.
 *
 * - `unreachable`: the TCP connection failed or broke (refused, reset, no route, name not found).
 * - `untrusted-server`: the server's certificate is not from a trusted CA or not valid for this address. During a CA
 *   rotation this is evidence about the CA. It never means that the node is booting.
 * - `untrusted-client`: the server rejected our certificate in the handshake.
 * - `unauthorized`: 401.
 * - `forbidden`: 403, or a webhook denied or reverted the change.
 * - `not-found`: 404 for an object.
 * - `conflict`: 409 for a resource version, UID or state.
 * - `already-exists`: 409 for a name that is taken.
 * - `invalid`: 400, 405, 406, 413, 415 or 422.
 * - `expired`: 410, because the resource version or continue token is too old.
 * - `too-many-requests`: 429.
 * - `webhook`: the API server could not call an admission webhook. Nothing was stored.
 * - `discovery`: the server does not serve this resource type, because it is starting or the definition is missing.
 * - `timeout`: our deadline passed, or the server timed out (504).
 * - `server-error`: any other 5xx.
 * - `too-large`: the reply exceeded the size limit.
 * - `unexpected-reply`: the reply is not one that an API server sends.
 * - `cancelled`: the caller's signal aborted.
 */
export type KubeErrorKind =
  | 'unreachable'
  | 'untrusted-server'
  | 'untrusted-client'
  | 'unauthorized'
  | 'forbidden'
  | 'not-found'
  | 'conflict'
  | 'already-exists'
  | 'invalid'
  | 'expired'
  | 'too-many-requests'
  | 'webhook'
  | 'discovery'
  | 'timeout'
  | 'server-error'
  | 'too-large'
  | 'unexpected-reply'
  | 'cancelled';

/** One machine-readable reason inside a Kubernetes Status, such as `DisruptionBudget` of a refused eviction. */
export interface StatusCause {
  readonly reason: string;
  readonly message: string;
  readonly field: string;
}

/** The fields from which a KubeError and its message are built. */
export interface KubeErrorFacts {
  readonly kind: KubeErrorKind;
  /** The API server that was called, as `https://host:port`. */
  readonly server: string;
  /** The action that failed, worded to follow "could not": `list the nodes`. */
  readonly doing: string;
  /** What went wrong, as one clause. */
  readonly found: string;
  /**
   * - `not-done`: the request certainly changed nothing, because it was a read, was never sent or was rejected.
   * - `unknown`: it may have taken effect. Read the current state before retrying.
   */
  readonly outcome: 'not-done' | 'unknown';
  /** The HTTP status, when the server answered. */
  readonly status?: number | undefined;
  /** `reason` of the Kubernetes Status, when there was one. */
  readonly reason?: string | undefined;
  readonly causes?: readonly StatusCause[] | undefined;
  /** How long the server asks us to wait before the next try. */
  readonly retryAfterMs?: number | undefined;
  /** SHA-256 of the server certificate that was not trusted, lower-case hex. */
  readonly presented?: string | undefined;
  /** Set if the server is unreachable because the deadline of the connection passed. */
  readonly code?: 'ETIMEDOUT' | undefined;
  readonly cause?: unknown;
}

/** Kinds that can clear without anyone changing a certificate, a permission or an object. */
const TRANSIENT: ReadonlySet<KubeErrorKind> = new Set([
  'unreachable',
  'too-many-requests',
  'webhook',
  'discovery',
  'timeout',
  'server-error',
]);

/** The error for an accepted write whose change is missing from the returned object. `found` describes that object. */
export function takenBack(facts: Pick<KubeErrorFacts, 'server' | 'doing' | 'found'>): KubeError {
  const found = `the write was accepted, but ${facts.found}; look for a mutating admission webhook or policy`;
  return new KubeError({ ...facts, kind: 'forbidden', found, outcome: 'not-done' });
}

/** The only error that `pkg/kube` throws for a call to an API server. */
export class KubeError extends Error {
  readonly kind: KubeErrorKind;
  readonly server: string;
  readonly doing: string;
  readonly found: string;
  readonly outcome: 'not-done' | 'unknown';
  readonly status: number | undefined;
  readonly reason: string | undefined;
  readonly causes: readonly StatusCause[];
  readonly retryAfterMs: number | undefined;
  readonly presented: string | undefined;
  readonly code: KubeErrorFacts['code'];
  /** Whether the same call may succeed later without intervention. */
  readonly transient: boolean;

  constructor(facts: KubeErrorFacts) {
    super(`${facts.kind}: could not ${facts.doing} on ${facts.server}: ${facts.found}`, { cause: facts.cause });
    this.name = 'KubeError';
    this.kind = facts.kind;
    this.server = facts.server;
    this.doing = facts.doing;
    this.found = facts.found;
    this.outcome = facts.outcome;
    this.status = facts.status;
    this.reason = facts.reason;
    this.causes = facts.causes ?? [];
    this.retryAfterMs = facts.retryAfterMs;
    this.presented = facts.presented;
    this.code = facts.code;
    this.transient = TRANSIENT.has(facts.kind);
  }
}

/** True for a KubeError of one of the given kinds. */
export function isKubeError(error: unknown, ...kinds: readonly KubeErrorKind[]): error is KubeError {
  return error instanceof KubeError && (kinds.length === 0 || kinds.includes(error.kind));
}

/** The kinds of error that a client sees while an API server restarts. */
const WAITED_FOR_IN_HANDOFF: ReadonlySet<KubeErrorKind> = new Set([
  'unreachable',
  'timeout',
  'too-many-requests',
  'webhook',
  'discovery',
]);

/**
 * Whether the credential hand-off retries after this error (for up to ten minutes) instead of stopping at once.
 *
 * It retries on any connection failure that an API server restart causes (refused, broken, timed out, told to retry
 * later), on `failed calling webhook` unless the reason is Forbidden or Invalid, and on a resource type that is not
 * served yet. Everything else is final: a certificate that does not authenticate, Forbidden, NotFound, Invalid, a
 * webhook's denial, and any error that is not a KubeError.
 */
export function isTransientForHandoff(error: unknown): boolean {
  if (!(error instanceof KubeError)) return false;
  return WAITED_FOR_IN_HANDOFF.has(error.kind) || (error.status !== undefined && [502, 503].includes(error.status));
}

/** For `catch`: turns a 404 into `undefined`, and throws anything else. */
export function unlessMissing(error: unknown): undefined {
  if (isKubeError(error) && error.status === 404) return undefined;
  throw error;
}
