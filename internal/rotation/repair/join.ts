import type { JoinTarget } from '../../../pkg/pki/index.ts';
import { isKnown } from '../context.ts';
import type { RepairDecision, RepairInput } from './model.ts';

/** How a node's join secrets differ from the bundle. */
export interface StaleJoin {
  /** Targets whose configured or loaded value is not the bundle's. */
  readonly targets: readonly JoinTarget[];
  /** The ID of the node's bootstrap token, if it is not the bundle's. Talos has created a Secret for it. */
  readonly bootstrapTokenId?: string | undefined;
}

/** The join secrets to restore on a node. */
export function staleJoinOn({ join }: RepairInput, { name }: { readonly name: string }): readonly JoinTarget[] {
  return join.get(name)?.targets ?? [];
}

/** Nothing is decided while a node that answers has not shown its join secrets. */
export function awaitJoinReadings({ observation, join }: RepairInput): RepairDecision | undefined {
  const unread = observation.machines.filter(isKnown).find(({ name }) => !join.has(name));
  return unread && { kind: 'wait', message: `cannot read the join secrets of ${unread.name}` };
}

/** Talos never deletes the Secret of a bootstrap token, so a restored node's earlier token would stay valid. */
export function revokeBootstrapTokens({ record }: RepairInput): RepairDecision | undefined {
  const { staleTokenIds: ids = [], ...rest } = record;
  if (ids.length === 0) return undefined;
  const message = `deleting the Secrets of the stale bootstrap tokens (${ids.join(', ')})`;
  return { kind: 'act', message, effect: { kind: 'revoke-bootstrap-tokens', ids, recordAfter: rest } };
}
