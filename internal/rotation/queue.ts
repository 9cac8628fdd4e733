import type { OperationSpec, OperationStatus } from '../../api/v1alpha1/index.ts';

/** The part of an operation, or of its resource, that decides its place among the others. */
export interface Queued {
  readonly status?:
    | (Pick<OperationStatus, 'phase' | 'stage' | 'caRotation' | 'joinRotation'> & {
        readonly reason: string;
      })
    | undefined;
}

/** Whether an operation was started with `compromised`. */
export function isLeakResponse({ spec }: { readonly spec: Pick<OperationSpec, 'rotation'> }): boolean {
  return spec.rotation?.compromised === true;
}

/**
 * Whether an operation has not started and cannot start now, so that others may go first. Either the admission or its
 * own preflight has refused it, or it was paused before it stored a CA or a join secret.
 */
export function blocksNothing({ status }: Queued): boolean {
  if (status?.phase === 'Pending') return !['Starting', 'ForeignOperation', 'CallFailed'].includes(status.reason);
  if (status?.stage !== 'Pending' || status.phase !== 'Paused') return false;
  return status.caRotation.certificates.length === 0 && !status.joinRotation?.secrets.length;
}

/** Whether an operation cannot start for a reason other than a pause by the user. */
export function isRefused(operation: Queued): boolean {
  return blocksNothing(operation) && operation.status?.reason !== 'PausedByUser';
}

/** Whether an operation cannot start because of the bundle that it rotates to. */
export function hasRefusedSource({ status }: { readonly status: Pick<OperationStatus, 'reason'> }): boolean {
  return status.reason === 'SourceRefused';
}

/** Whether an operation rotates to a Secret that the controller has not copied yet. The engine cannot run it before. */
export function lacksSourceCopy(operation: {
  readonly spec: Pick<OperationSpec, 'rotation'>;
  readonly status?: Pick<OperationStatus, 'source'> | undefined;
}): boolean {
  return operation.spec.rotation?.to?.secretRef !== undefined && operation.status?.source === undefined;
}
