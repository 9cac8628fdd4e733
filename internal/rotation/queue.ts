import type { OperationSpec, OperationStatus } from '../../api/v1alpha1/index.ts';

/** The part of an operation, or of its resource, that decides its place among the others. */
export interface Queued {
  readonly status?:
    | (Pick<OperationStatus, 'phase' | 'stage' | 'caRotation' | 'joinRotation' | 'keyRotation'> & {
        readonly reason: string;
      })
    | undefined;
}

/** Whether an operation was started with `compromised`. */
export function isLeakResponse({ spec }: { readonly spec: Pick<OperationSpec, 'rotation'> }): boolean {
  return spec.rotation?.compromised === true;
}

/** The controller has declined to start it, and not just for its turn or a failed call. It holds up nothing. */
export function isRefused({ status }: Queued): boolean {
  return status?.phase === 'Pending' && !['Starting', 'ForeignOperation', 'CallFailed'].includes(status.reason);
}

/** It is blocked in its preflight and has stored no CA or join secret, so other operations may go first. */
export function isSetAside({ status }: Queued): boolean {
  if (status?.stage !== 'Pending' || status.phase !== 'Paused') return false;
  if (status.caRotation.certificates.length > 0 || status.joinRotation?.secrets.length) return false;
  return status.reason !== 'PausedByUser' || status.keyRotation !== undefined;
}
