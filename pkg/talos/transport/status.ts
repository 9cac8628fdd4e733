import { status } from '@grpc/grpc-js';
import { redactKeys } from '../../pki/index.ts';
import type { CallOutcome, TalosErrorKind } from '../errors.ts';
import { TransportFailure } from './failure.ts';

interface Verdict {
  readonly kind: TalosErrorKind;
  readonly outcome: CallOutcome;
}

/**
 * Maps the gRPC statuses that a node sends to a kind and an outcome. A rejection before any work is `not-done`. Plain
 * Go errors arrive as UNKNOWN and may occur midway, so their outcome is `unknown`, except for the messages that Talos
 * returns before it starts any work.
 */
const VERDICTS: Readonly<Record<number, Verdict>> = {
  [status.CANCELLED]: { kind: 'interrupted', outcome: 'unknown' },
  [status.INVALID_ARGUMENT]: { kind: 'invalid', outcome: 'not-done' },
  [status.DEADLINE_EXCEEDED]: { kind: 'timeout', outcome: 'unknown' },
  [status.NOT_FOUND]: { kind: 'not-found', outcome: 'not-done' },
  [status.ALREADY_EXISTS]: { kind: 'conflict', outcome: 'not-done' },
  [status.PERMISSION_DENIED]: { kind: 'permission', outcome: 'not-done' },
  // The outcome is unknown: the node may have executed the call, and only its reply was too large.
  [status.RESOURCE_EXHAUSTED]: { kind: 'too-large', outcome: 'unknown' },
  [status.FAILED_PRECONDITION]: { kind: 'refused', outcome: 'not-done' },
  [status.ABORTED]: { kind: 'conflict', outcome: 'not-done' },
  [status.OUT_OF_RANGE]: { kind: 'invalid', outcome: 'not-done' },
  [status.UNIMPLEMENTED]: { kind: 'unsupported', outcome: 'not-done' },
  [status.UNAUTHENTICATED]: { kind: 'permission', outcome: 'not-done' },
};

/** Error messages that allow a more precise classification than their status code. */
const BY_TEXT: readonly { readonly code: number; readonly text: RegExp; readonly verdict: Verdict }[] = [
  // A resource type or namespace that this Talos version does not have (internal/app/resources).
  { code: status.PERMISSION_DENIED, text: /is not supported$/, verdict: { kind: 'unsupported', outcome: 'not-done' } },
  {
    code: status.FAILED_PRECONDITION,
    text: /already in progress|locked/i,
    verdict: { kind: 'locked', outcome: 'not-done' },
  },
  {
    code: status.UNKNOWN,
    text: /doesn't support \w+ operation via API/,
    verdict: { kind: 'refused', outcome: 'not-done' },
  },
  { code: status.UNKNOWN, text: /service "[^"]*" not defined/, verdict: { kind: 'not-found', outcome: 'not-done' } },
  { code: status.UNKNOWN, text: /^path must be a regular file/, verdict: { kind: 'invalid', outcome: 'not-done' } },
  { code: status.UNKNOWN, text: /only one member/, verdict: { kind: 'refused', outcome: 'not-done' } },
  { code: status.UNKNOWN, text: /\block(?:ed)?\b/i, verdict: { kind: 'locked', outcome: 'unknown' } },
];

/** The failure for a gRPC status, `undefined` for OK. `message` is already percent-decoded. */
export function statusFailure(code: number, message: string): TransportFailure | undefined {
  if (code === status.OK) return undefined;
  const byText = BY_TEXT.find((entry) => entry.code === code && entry.text.test(message));
  const verdict = byText?.verdict ?? VERDICTS[code] ?? { kind: 'refused', outcome: 'unknown' };
  // Talos quotes the part of a config that it rejects, which can hold a private key, such as a `key` in `acceptedCAs`.
  const said = message === '' ? `gRPC status ${code}` : redactKeys(withoutDiff(message));
  return new TransportFailure(verdict.kind, verdict.outcome, said);
}

/**
 * Removes the config diff from an error message. Before 1.14, Talos includes that diff, with tokens, when it refuses a
 * change that needs a reboot.
 */
function withoutDiff(message: string): string {
  return message.replace(/(can't be applied in immediate mode)[\s\S]*/, '$1');
}
