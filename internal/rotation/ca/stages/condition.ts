import type { OperationCondition } from '../../../../api/v1alpha1/index.ts';
import type { Context } from '../../context.ts';
import type { Blocker, Decision } from '../../decision.ts';
import { act } from '../../decision.ts';

/** A condition of the operation's status, or `undefined` where it was never set. */
export function conditionOf(context: Context, type: OperationCondition['type']): OperationCondition | undefined {
  return context.observation.operation.status.conditions.find((condition) => condition.type === type);
}

/** Builds the action that sets a condition in the operation's status. */
export function setCondition(type: OperationCondition['type'], isTrue: boolean, about: Blocker): Decision {
  const { reason, message } = about;
  const condition = { type, status: isTrue ? 'True' : 'False', reason, message } as const;
  return act({ kind: 'update-status' }, reason, message, { conditions: [condition] });
}
