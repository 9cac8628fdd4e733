import type { Metadata } from '../../../proto/generated/talos/common.ts';
import type { CallKind, Invoker } from '../invoke.ts';
import type { Deadlines } from '../machine.ts';
import { TransportFailure } from '../transport/failure.ts';
import { statusFailure } from '../transport/status.ts';

/** The dependencies that every group of calls shares. */
export interface CallContext {
  readonly invoker: Invoker;
  readonly deadlines: Deadlines;
  readonly now: () => number;
}

/** One node's message within a reply. */
interface FromMachine {
  readonly metadata: Metadata | undefined;
}

/**
 * The single message in a unary reply. Talos wraps messages in a list, which has one entry when one node is addressed.
 *
 * @throws {TalosError} `malformed` if there is not exactly one entry, or else the error that the entry carries
 */
export function only<T extends FromMachine>(invoker: Invoker, kind: CallKind, messages: readonly T[]): T {
  const [message] = messages;
  if (message === undefined || messages.length > 1) {
    const detail = `expected a reply from one node, got ${messages.length}`;
    throw invoker.failure(kind, new TransportFailure('malformed', 'unknown', detail));
  }
  refuseError(invoker, kind, message);
  return message;
}

/** Throws the error in a message's metadata, if it has one. */
export function refuseError(invoker: Invoker, kind: CallKind, message: FromMachine): void {
  const metadata = message.metadata;
  if (metadata === undefined || metadata.error === '') return;
  const failure = statusFailure(metadata.status?.code ?? 2, metadata.status?.message ?? metadata.error);
  throw invoker.failure(kind, failure ?? new TransportFailure('refused', 'unknown', metadata.error));
}

/** Converts a protobuf timestamp to ms since the epoch, or to 0 if it is unset. */
export function milliseconds(date: Date | undefined): number {
  return date?.getTime() ?? 0;
}

/** Converts milliseconds to a protobuf Duration. */
export function duration(ms: number): { seconds: bigint; nanos: number } {
  const seconds = Math.trunc(ms / 1000);
  return { seconds: BigInt(seconds), nanos: Math.round((ms - seconds * 1000) * 1_000_000) };
}
