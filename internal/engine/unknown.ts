import { isTimeoutError, messageOf } from '../../pkg/errors/index.ts';
import { isKubeError } from '../../pkg/kube/index.ts';
import { isClockError, isWrongNameError } from '../../pkg/talos/errors.ts';
import { isTalosError, isValidityError } from '../../pkg/talos/index.ts';
import type { Reading, UnknownWhy } from '../rotation/observation.ts';

/** Runs `read` and returns its value. A failure is returned as `known: false` with the reason, and is never thrown. */
export async function readingOf<T>(read: () => Promise<T>): Promise<Reading<T>> {
  try {
    return { known: true, value: await read() };
  } catch (error) {
    const unknown = { known: false, why: whyOf(error), message: messageOf(error) } as const;
    if (isTimeoutError(error)) return { ...unknown, timedOut: true };
    if (isClockError(error)) return { ...unknown, blamesClock: 'certainly' };
    if (!isValidityError(error)) return unknown;
    const message = `${unknown.message}; check the clocks of this host and the node`;
    return { ...unknown, message, blamesClock: 'possibly' };
  }
}

function whyOf(error: unknown): UnknownWhy {
  if (isTalosError(error, 'maintenance')) return 'maintenance';
  // A TLS name mismatch counts as unreachable: the node has the right CA, but must be dialed at another address.
  if (isTalosError(error) && isWrongNameError(error)) return 'unreachable';
  if (isTalosError(error, 'untrusted-client', 'untrusted-server')) return 'untrusted';
  if (isKubeError(error, 'untrusted-client', 'untrusted-server', 'unauthorized')) return 'untrusted';
  if (isTalosError(error, 'unreachable', 'timeout', 'interrupted')) return 'unreachable';
  if (isKubeError(error, 'unreachable', 'timeout')) return 'unreachable';
  return 'failed';
}
