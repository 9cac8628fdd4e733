import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { ConditionState, ResourceReason } from '../../api/v1alpha1/resources/index.ts';

/** A condition without its type. */
export type Verdict = Omit<ConditionState, 'type'>;

export function verdict(status: Verdict['status'], reason: ResourceReason, message: string): Verdict {
  return { status, reason, message };
}

/**
 * The Unknown condition that is reported while an operation runs. Nodes then restart and differ from the bundle on
 * purpose, and the operation's status reports on them.
 */
export function rotating({ metadata, spec }: TalosOperation): Verdict {
  return verdict('Unknown', `${spec.type}InProgress`, `operation ${metadata.name} is running`);
}
