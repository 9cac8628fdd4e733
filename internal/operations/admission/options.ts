import { adviceFor, type KeyRotationSpec, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import type { Blocker } from '../../rotation/decision.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { excludable, invalidExclusion } from '../../rotation/membership/exclusions.ts';
import type { Observation } from '../../rotation/observation.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { OperationError } from '../error.ts';
import { draftOperation, hasUnfinishedRotation, type SpecChange } from '../operations.ts';
import { type RotationRequest, specOf } from '../request.ts';
import type { Refusal } from './move.ts';
import { byHand } from './steps.ts';

/** Refuses an option that would keep a leaked secret usable. */
export function leakConflict(given: SpecChange = {}, keys: KeyRotationSpec = {}): Refusal | undefined {
  const conflict = [
    given.previousBundle === 'Archive' && '--previous-bundle archive',
    given.restartWorkloads === 'System' && '--restart-policy system',
    keys.oldTokens === 'Wait' && '--old-tokens wait',
    (keys.retainKeys ?? 0) > 0 && '--retain-keys',
  ].find((each) => each !== false);
  if (conflict === undefined) return undefined;
  const message = `--compromised cannot be combined with ${conflict}`;
  return { reason: 'InvalidSpec', message, first: [byHand('Leave that option out.')] };
}

/**
 * Throws a `usage` error if `--compromised` is combined with an option that would keep a leaked secret usable. The
 * check needs no cluster.
 */
export function checkLeakOptions({ rotation, given, keys }: RotationRequest): void {
  const conflict = rotation?.compromised ? leakConflict(given, keys) : undefined;
  if (conflict !== undefined) throw new OperationError('usage', conflict.message);
}

/** Whether a rotation may be skipped because its secrets are recent. Never after a leak or with unfinished work. */
export async function mayWait(store: ClusterStore, request: RotationRequest): Promise<boolean> {
  if (request.rotation?.compromised || (await hasUnfinishedRotation(store))) return false;
  const targets = targetsOfOperation(draftOperation(specOf(request), 0));
  const leaked = leakedAmong(await readLeaks(store), secretsInBundle((await store.readState()).bundle));
  return !leaked.some(({ target }) => targets.includes(target));
}

/** Refuses the approval of a node that the cluster does not have. */
export function unknownNode(
  approved: readonly string[] | undefined,
  nodes: readonly { readonly name: string }[],
): Refusal | undefined {
  const unknown = approved?.find((name) => !nodes.some((each) => each.name === name));
  if (unknown === undefined) return undefined;
  return {
    reason: 'InvalidExclusion',
    message: `--approve-node: the cluster has no node ${unknown}`,
    first: [byHand('Name it as kubectl get nodes shows it.')],
  };
}

/** Refuses an `--exclude-node` that names a control plane or an unknown Node, as a rotation does when it starts. */
export function wrongExclusionIn(observation: Observation, names: readonly string[] = []): Refusal | undefined {
  const isListed = observation.machinesIncomplete === undefined;
  return exclusionRefusal(invalidExclusion(observation.operation, names, excludable(observation), isListed));
}

/** Converts the blocker for an invalid node exclusion to a refusal. */
export function exclusionRefusal(blocker: Blocker | undefined): Refusal | undefined {
  if (blocker === undefined) return undefined;
  const [plane] = blocker.machines ?? [];
  const advice =
    plane === undefined
      ? adviceFor(blocker.reason)
      : `If it is lost, retire it with ichor operation retire-node --node ${plane}.`;
  return { reason: blocker.reason, message: blocker.message, first: [byHand(advice)] };
}
