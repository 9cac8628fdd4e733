import type { TalosErrorKind } from '../../../pkg/talos/index.ts';
import { Refusal } from '../../simulator/index.ts';
import type { Boot } from './boot.ts';
import { CODE, GrpcError } from './grpc.ts';

/** The context of a call: the node's current boot, and the caller's roles. */
export interface Session {
  readonly boot: Boot;
  /** The roles in the client certificate, or those that a proxying apid forwarded. */
  readonly roles: readonly string[];
}

const CODES: Readonly<Partial<Record<TalosErrorKind, number>>> = {
  locked: CODE.failedPrecondition,
  unsupported: CODE.unimplemented,
  invalid: CODE.invalidArgument,
  'not-found': CODE.notFound,
  refused: CODE.unknown,
  timeout: CODE.deadlineExceeded,
};

/** Runs a simulator call, and converts its `Refusal` to the gRPC status that Talos returns. */
export function answering<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof Refusal) throw new GrpcError(CODES[error.kind] ?? CODE.unknown, error.message);
    throw error;
  }
}
