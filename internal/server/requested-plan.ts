import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { PlanOperationResponse } from '../../proto/generated/ichor/v1/service_pb.ts';

/** A plan as the API shows it, and the way to start it. */
export interface RequestedPlan {
  readonly response: PlanOperationResponse;
  start(name: string, annotations: Readonly<Record<string, string>>): Promise<TalosOperation>;
}

export function seconds(ms: number): number {
  return Math.round(ms / 1_000);
}
