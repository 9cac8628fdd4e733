import { type OperationStage, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { type Context, timestamp } from '../context.ts';
import type { StatusPatch } from '../decision.ts';
import { CLOCKS_APART_MS } from '../gates/clocks-agree.ts';
import { changesSigner } from '../keys/targets.ts';

/** The secrets that running pods depend on: the Kubernetes CA and the service-account key. */
export type PodSecret = 'ca' | 'key';

/** The period in which the API servers stopped serving pods with an old secret, in ms since the epoch. */
export interface Switch {
  /** When the operation was created. */
  readonly operationAt: number;
  /** Absent if the operation did not record it. */
  readonly from: number | undefined;
  /** By any node's clock. */
  readonly until: number;
}

/** Records the start of a stage in which pods can lose the API. */
export function switchNoted(context: Context, stage: OperationStage): StatusPatch | undefined {
  const [{ operation }, at] = [context.observation, timestamp(context)];
  const changesCa = context.targets.some(({ needs }) => needs?.Issuing?.includes('stalePods'));
  const times = stage === 'Issuing' ? { issuingAt: at } : stage === 'Dropping' ? { droppingAt: at } : undefined;
  if (!times || !(changesCa || changesSigner(targetsOfOperation(operation)))) return undefined;
  return { workloadCheck: { ...operation.status.caRotation.workloadCheck, ...times } };
}

/** A new CA is served from Issuing. Old tokens are refused from Dropping or, after a leak, possibly from Issuing. */
export function switchOf(operation: TalosOperation, secret: PodSecret): Switch {
  const { issuingAt, droppingAt } = operation.status.caRotation.workloadCheck ?? {};
  const from = secret === 'ca' || operation.spec.rotation?.compromised ? issuingAt : droppingAt;
  return {
    operationAt: Date.parse(operation.metadata.creationTimestamp),
    from: from === undefined ? undefined : Date.parse(from),
    until: endOf(operation, secret === 'ca' ? droppingAt : undefined),
  };
}

/** The latest that a node's clock can have shown at a time in the status, by default the completion. */
export function endOf({ status }: TalosOperation, time?: string): number {
  // Only the completion is dated by the wall clock.
  if (time === undefined) return Date.parse(status.completedAt ?? '') + CLOCKS_APART_MS;
  return Date.parse(time) + (status.caRotation.clockJumpMs ?? 0) + CLOCKS_APART_MS;
}
