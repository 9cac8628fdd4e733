import { messageOf } from '../../errors/index.ts';
import { errorCode } from './failure.ts';

/** Why a certificate was refused, by whichever side. */
export type TrustReason =
  'unknown-authority' | 'expired' | 'not-yet-valid' | 'wrong-name' | 'no-certificate' | 'not-accepted';

/**
 * The TLS alerts with which a server rejects our certificate, as OpenSSL names them. Go sends unknown_ca for an
 * untrusted CA, certificate_expired for an expired or not-yet-valid certificate, certificate_required for a missing
 * one, and bad_certificate otherwise. In TLS 1.3 they arrive at the first read.
 */
const CLIENT_ALERTS: readonly (readonly [RegExp, TrustReason])[] = [
  [/ALERT_UNKNOWN_CA/, 'unknown-authority'],
  [/ALERT_CERTIFICATE_EXPIRED/, 'expired'],
  [/ALERT_CERTIFICATE_REQUIRED|ALERT_NO_CERTIFICATE/, 'no-certificate'],
  [/ALERT_(BAD|UNSUPPORTED)_CERTIFICATE|ALERT_CERTIFICATE_(UNKNOWN|REVOKED)|ALERT_ACCESS_DENIED/, 'not-accepted'],
];

/** The TLS library's message for an alert, without its source line numbers. */
export function alertText(error: unknown): string {
  const reason = typeof error === 'object' && error !== null && 'reason' in error ? error.reason : undefined;
  return typeof reason === 'string' ? reason : messageOf(error).trim();
}

/** How the server refused our certificate; `undefined` when the error is something else. */
export function clientRefusal(error: unknown): TrustReason | undefined {
  const code = errorCode(error);
  return CLIENT_ALERTS.find(([pattern]) => pattern.test(code))?.[1];
}

/** Why we refuse the served certificate, from the verification error of OpenSSL or Node. */
export function serverRefusal(code: string): TrustReason {
  if (code === 'CERT_HAS_EXPIRED') return 'expired';
  if (code === 'CERT_NOT_YET_VALID') return 'not-yet-valid';
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return 'wrong-name';
  // Any other code means an unknown CA, even CERT_SIGNATURE_FAILURE: the old and new CA may share a subject, so OpenSSL
  // may check a leaf against the wrong one.
  return 'unknown-authority';
}

/** Describes a connection failure that is unrelated to certificate trust. */
export function connectionTrouble(error: unknown): string {
  const code = errorCode(error);
  if (code === 'ECONNREFUSED') return 'connection refused';
  if (code === 'ETIMEDOUT') return 'connection timed out';
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return 'no such host';
  if (code === 'EHOSTUNREACH' || code === 'ENETUNREACH') return 'no route to host';
  if (code === 'ECONNRESET' || code === 'EPIPE') return 'connection reset during the handshake';
  if (code === 'ERR_CLOSED_AFTER_HANDSHAKE') {
    return 'connection closed after the TLS handshake: the node is shutting down or rejected the client certificate';
  }
  if (/WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH_TOO_LONG|UNEXPECTED_MESSAGE/.test(code)) {
    return 'the server does not speak TLS';
  }
  if (/NO_APPLICATION_PROTOCOL/.test(code)) return 'the server does not support HTTP/2';
  return messageOf(error);
}
