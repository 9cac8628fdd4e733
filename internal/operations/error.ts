/** Why a use case failed. The CLI maps each kind to an exit code, and the server to a status code. */
export type FailureKind = 'usage' | 'declined' | 'refused' | 'directory' | 'unreachable' | 'locked' | 'not-found';

/** A use case failed for a reason that the user can act on. `advice` says what to do next. */
export class OperationError extends Error {
  override readonly name = 'OperationError';
  readonly exit: FailureKind;
  readonly advice: string | undefined;

  constructor(exit: FailureKind, message: string, advice?: string, cause?: unknown) {
    super(message, cause === undefined ? {} : { cause });
    this.exit = exit;
    this.advice = advice;
  }
}
