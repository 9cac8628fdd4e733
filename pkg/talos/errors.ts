/**
 * Why a Talos API call failed. The whole product uses this one classification.
 *
 * - `unreachable`: no TCP or TLS connection could be established.
 * - `untrusted-server`: we rejected the node's certificate.
 * - `untrusted-client`: the node rejected our certificate.
 * - `maintenance`: the node has no configuration and serves the maintenance API, with a self-signed certificate and
 *   without client authentication. Never send secrets to it automatically.
 * - `permission`: our role does not allow the call.
 * - `unsupported`: this Talos version or node type lacks the call, the mode or the resource.
 * - `invalid`: the node rejected the request as invalid.
 * - `not-found`: the named object does not exist.
 * - `conflict`: the state that the request was based on has changed.
 * - `locked`: another operation of the same kind is running. A later attempt may succeed.
 * - `refused`: the node rejected the request for another reason, which its message gives.
 * - `timeout`: the deadline passed.
 * - `cancelled`: the caller's signal aborted.
 * - `interrupted`: the connection broke, and the request may have been sent.
 * - `too-large`: the message exceeds the size limit.
 * - `malformed`: the node's reply cannot be parsed.
 */
export type TalosErrorKind =
  | 'unreachable'
  | 'untrusted-server'
  | 'untrusted-client'
  | 'maintenance'
  | 'permission'
  | 'unsupported'
  | 'invalid'
  | 'not-found'
  | 'conflict'
  | 'locked'
  | 'refused'
  | 'timeout'
  | 'cancelled'
  | 'interrupted'
  | 'too-large'
  | 'malformed';

/**
 * Whether a failed call took effect. `not-done`: it did not and never will. `unknown`: the node may have executed it,
 * or may still do so.
 */
export type CallOutcome = 'not-done' | 'unknown';

/** A failed call to one node. It includes neither the request nor the reply, so it holds no key material. */
export class TalosError extends Error {
  readonly kind: TalosErrorKind;
  /** The node name that the client was created with. */
  readonly machine: string;
  /** The call, for example `ApplyConfiguration` or `Get OSRootSecrets/os`. */
  readonly call: string;
  readonly outcome: CallOutcome;
  /** The message without kind, call and machine. */
  readonly detail: string;

  constructor(options: {
    kind: TalosErrorKind;
    machine: string;
    call: string;
    outcome: CallOutcome;
    detail: string;
    cause?: unknown;
  }) {
    super(`${options.kind}: ${options.call} on ${options.machine}: ${options.detail}`, { cause: options.cause });
    this.name = 'TalosError';
    this.kind = options.kind;
    this.machine = options.machine;
    this.detail = options.detail;
    this.call = options.call;
    this.outcome = options.outcome;
  }
}

/** True for a {@link TalosError}, of one of the given kinds when kinds are given. */
export function isTalosError(error: unknown, ...kinds: readonly TalosErrorKind[]): error is TalosError {
  return error instanceof TalosError && (kinds.length === 0 || kinds.includes(error.kind));
}

/** The error code for a node that rejects the dates of a client certificate that is valid by this host's clock. */
export const CLOCKS_DIFFER_CODE = 'ERR_CLOCKS_DIFFER';

/** The error code for a handshake in which the client had a certificate, but did not send it. */
export const WITHHELD_CODE = 'ERR_CERTIFICATE_WITHHELD';

/** True if the node never saw the client certificate. Another one may still work. */
export function isWithheldError(error: unknown): boolean {
  return codesOf(error).includes(WITHHELD_CODE);
}

/** True if the node's certificate is from a trusted CA, but does not list the address that was dialed. */
export function isWrongNameError(error: unknown): boolean {
  return codesOf(error).includes('ERR_TLS_CERT_ALTNAME_INVALID');
}

/** True if either side refused a certificate for its dates, in a way that only a wrong clock can cause. */
export function isClockError(error: unknown): boolean {
  return codesOf(error).some((code) => code === CLOCKS_DIFFER_CODE || code === 'CERT_NOT_YET_VALID');
}

/** True if either side refused a certificate for its dates. A wrong clock is the usual cause. */
export function isValidityError(error: unknown): boolean {
  if (!isTalosError(error, 'untrusted-client', 'untrusted-server')) return false;
  return isClockError(error) || codesOf(error).some((code) => /CERT_HAS_EXPIRED|ALERT_CERTIFICATE_EXPIRED/.test(code));
}

/** The codes of an error and of its causes. */
function codesOf(error: unknown): string[] {
  if (!(error instanceof Error)) return [];
  return [...('code' in error ? [String(error.code)] : []), ...codesOf(error.cause)];
}
