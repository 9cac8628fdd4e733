import { Code, ConnectError, type Interceptor } from '@connectrpc/connect';
import { inBrowser } from '../../api/v1alpha1/index.ts';
import { redactKeys, redactKeysButNames } from '../../pkg/pki/index.ts';
import { type FailureKind, OperationError } from '../operations/error.ts';
import { connectionAdvice } from '../operations/error-advice.ts';
import type { Fleet } from '../operations/fleet/fleet.ts';
import { StoreError, type StoreErrorKind } from '../store/index.ts';
import type { Logger } from '../telemetry/index.ts';

const BY_FAILURE: Readonly<Record<FailureKind, Code>> = {
  usage: Code.InvalidArgument,
  declined: Code.FailedPrecondition,
  refused: Code.FailedPrecondition,
  directory: Code.FailedPrecondition,
  locked: Code.FailedPrecondition,
  unreachable: Code.Unavailable,
  'not-found': Code.NotFound,
};

const BY_STORE_ERROR: Readonly<Partial<Record<StoreErrorKind, Code>>> = {
  missing: Code.NotFound,
  exists: Code.AlreadyExists,
  conflict: Code.Aborted,
};

/** Errors whose messages are written for users and hold no secrets. */
const BY_NAME: Readonly<Record<string, Code>> = {
  TalosError: Code.Unavailable,
  KubeError: Code.Unavailable,
  BundleError: Code.FailedPrecondition,
  PkiError: Code.FailedPrecondition,
  MachineConfigError: Code.FailedPrecondition,
  TalosconfigError: Code.FailedPrecondition,
  KubeconfigError: Code.FailedPrecondition,
  StaleOperationError: Code.Aborted,
  AbortError: Code.Canceled,
  TimeoutError: Code.DeadlineExceeded,
};

type Site = Pick<Fleet, 'kind' | 'directory'>;

/** Converts an error to the one that the caller receives. The details of an unexpected error are only logged. */
export function connectErrorOf(error: unknown, log: Logger, { kind, directory }: Site): ConnectError {
  if (error instanceof ConnectError) return error;
  const shown = (message: string, advice = ''): string =>
    redactKeysButNames(inBrowser(`${message}\n${advice}`.trim(), kind === 'kubernetes'), directory);
  if (error instanceof OperationError)
    return new ConnectError(shown(error.message, error.advice), BY_FAILURE[error.exit]);
  if (error instanceof Error) {
    // The browser has left the page while a stream was writing to it.
    if ('code' in error && error.code === 'ERR_STREAM_DESTROYED') return new ConnectError(error.message, Code.Canceled);
    const code =
      error instanceof StoreError ? (BY_STORE_ERROR[error.kind] ?? Code.FailedPrecondition) : BY_NAME[error.name];
    if (code !== undefined) return new ConnectError(shown(error.message, connectionAdvice(error)), code);
  }
  log.warn('internal error', { error: redactKeys((error instanceof Error && error.stack) || String(error)) });
  return new ConnectError("Internal error. See Ichor's log.", Code.Internal);
}

/** Applies `connectErrorOf` to every call and every stream. */
export function translateErrors(log: Logger, site: Site): Interceptor {
  async function* translated<T>(messages: AsyncIterable<T>): AsyncIterable<T> {
    try {
      yield* messages;
    } catch (error) {
      throw connectErrorOf(error, log, site);
    }
  }
  return (next) => async (request) => {
    try {
      const response = await next(request);
      return response.stream ? { ...response, message: translated(response.message) } : response;
    } catch (error) {
      throw connectErrorOf(error, log, site);
    }
  };
}
