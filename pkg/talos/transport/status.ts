import { status } from '@grpc/grpc-js';
import { redactKeys } from '../../pki/index.ts';
import type { CallOutcome, TalosErrorKind } from '../errors.ts';
import { TransportFailure } from './failure.ts';

interface Verdict {
  readonly kind: TalosErrorKind;
  readonly outcome: CallOutcome;
}

/**
 * What a status that the machine itself sent means. A refusal before anything was
 * done is `not-done`; plain Go errors arrive as UNKNOWN and may come from half way
 * through, so they are `unknown`, except for the texts that Talos gives before it
 * starts anything.
 */
const VERDICTS: Readonly<Record<number, Verdict>> = {
  [status.CANCELLED]: { kind: 'interrupted', outcome: 'unknown' },
  [status.INVALID_ARGUMENT]: { kind: 'invalid', outcome: 'not-done' },
  [status.DEADLINE_EXCEEDED]: { kind: 'timeout', outcome: 'unknown' },
  [status.NOT_FOUND]: { kind: 'not-found', outcome: 'not-done' },
  [status.ALREADY_EXISTS]: { kind: 'conflict', outcome: 'not-done' },
  [status.PERMISSION_DENIED]: { kind: 'permission', outcome: 'not-done' },
  // It may be the reply that was too large.
  [status.RESOURCE_EXHAUSTED]: { kind: 'too-large', outcome: 'unknown' },
  [status.FAILED_PRECONDITION]: { kind: 'refused', outcome: 'not-done' },
  [status.ABORTED]: { kind: 'conflict', outcome: 'not-done' },
  [status.OUT_OF_RANGE]: { kind: 'invalid', outcome: 'not-done' },
  [status.UNIMPLEMENTED]: { kind: 'unsupported', outcome: 'not-done' },
  [status.UNAUTHENTICATED]: { kind: 'permission', outcome: 'not-done' },
};

/** Texts that say more than the code they come with. */
const BY_TEXT: readonly { readonly code: number; readonly text: RegExp; readonly verdict: Verdict }[] = [
  // An unknown type or namespace of an older or newer Talos (internal/app/resources).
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
  // Talos quotes the part of a configuration that it does not accept, an unknown `key` beside an accepted CA with its value.
  const said = message === '' ? `gRPC status ${code}` : redactKeys(withoutDiff(message));
  return new TransportFailure(verdict.kind, verdict.outcome, said);
}

/** Before 1.14, Talos refuses a change that needs a reboot with a diff of the config, tokens included. */
function withoutDiff(message: string): string {
  return message.replace(/(can't be applied in immediate mode)[\s\S]*/, '$1');
}
