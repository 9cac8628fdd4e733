import type { X509Certificate } from 'node:crypto';
import type { Certificate } from '../../pki/index.ts';
import type { KubeErrorFacts, KubeErrorKind } from './errors.ts';

/** A failure to connect that is not yet tied to a particular call. */
export class ConnectFailure extends Error {
  readonly kind: KubeErrorKind;
  readonly presented: string | undefined;
  /** True if OpenSSL picked a CA by name whose key did not match. Another CA with the same name might match. */
  readonly issuerAmbiguous: boolean;
  readonly code: KubeErrorFacts['code'];

  constructor(
    kind: KubeErrorKind,
    found: string,
    facts: { presented?: string; issuerAmbiguous?: boolean; code?: KubeErrorFacts['code']; cause?: unknown },
  ) {
    super(found, { cause: facts.cause });
    this.name = 'ConnectFailure';
    this.kind = kind;
    this.code = facts.code;
    this.presented = facts.presented;
    this.issuerAmbiguous = facts.issuerAmbiguous ?? false;
  }
}

/** What is known when a connection fails. */
export interface ConnectState {
  /** Whether TCP was established. */
  readonly connected: boolean;
  readonly trust: readonly Certificate[];
  readonly connectDeadlineMs: number;
}

interface Unverified {
  readonly unauthorized: unknown;
  readonly wrongName: Error | undefined;
  readonly peer: X509Certificate | undefined;
  readonly expectedName: string;
}

/** OpenSSL's error codes for an issuer whose key does not match the certificate. */
const WRONG_ISSUER = new Set(['CERT_SIGNATURE_FAILURE', 'UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'AKID_SKID_MISMATCH']);

/** TLS alerts with which a server refuses a client's certificate (RFC 8446, 6.2), as OpenSSL names them. */
const REFUSED_CLIENT =
  /ALERT_(?:BAD_CERTIFICATE|UNSUPPORTED_CERTIFICATE|CERTIFICATE_[A-Z]+|UNKNOWN_CA|ACCESS_DENIED|DECRYPT_ERROR|NO_CERTIFICATE)/;

/** Classifies the error of a connection attempt, and gives it a readable message. */
export function connectFailure(error: unknown, state: ConnectState): Error {
  if (error === 'deadline') {
    const within = `within ${state.connectDeadlineMs} ms`;
    return state.connected
      ? new ConnectFailure('timeout', `the TLS handshake did not complete ${within}`, {})
      : new ConnectFailure('unreachable', `no TCP connection ${within}`, { code: 'ETIMEDOUT' });
  }
  if (isUnverified(error)) return unverified(error, state.trust);
  return socketFailure(error);
}

/** Classifies a socket error. Never returns `untrusted-server`, because the server is verified while connecting. */
export function socketFailure(error: unknown): ConnectFailure {
  const { code, message } = codeOf(error);
  if (REFUSED_CLIENT.test(code)) {
    return new ConnectFailure('untrusted-client', `the server rejected the client certificate (${code})`, {
      cause: error,
    });
  }
  if (code.startsWith('ERR_SSL_') || code === 'EPROTO') {
    return new ConnectFailure('unexpected-reply', `the TLS handshake failed (${message})`, {
      cause: error,
    });
  }
  return new ConnectFailure('unreachable', code === '' ? message : `${code} (${message})`, { cause: error });
}

function unverified(error: Unverified, trust: readonly Certificate[]): ConnectFailure {
  const code = String(error.unauthorized);
  const presented = error.peer?.fingerprint256.replaceAll(':', '').toLowerCase();
  const who = presented === undefined ? 'its certificate' : `its certificate (SHA-256 ${presented})`;
  const found =
    error.wrongName === undefined
      ? `${who} does not verify (${code}) against the trusted CAs ${trust.map((ca) => ca.fingerprint).join(', ')}`
      : `${who} is not for ${error.expectedName}; it is for ${error.peer?.subjectAltName ?? 'no name'}`;
  return new ConnectFailure('untrusted-server', found, {
    ...(presented === undefined ? {} : { presented }),
    issuerAmbiguous: WRONG_ISSUER.has(code),
    cause: error.wrongName ?? error.unauthorized,
  });
}

function isUnverified(error: unknown): error is Unverified {
  return typeof error === 'object' && error !== null && 'unauthorized' in error;
}

function codeOf(error: unknown): { code: string; message: string } {
  if (!(error instanceof Error)) return { code: '', message: String(error) };
  // A host name with several addresses fails with an AggregateError, which has no message of its own.
  const first: unknown = error instanceof AggregateError ? error.errors[0] : error;
  const named = first instanceof Error ? first : error;
  return { code: 'code' in named ? String(named.code) : '', message: named.message };
}
