import type { OperationStage, OperationStatus, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Settings } from '../rotation/context.ts';
import type { Decision, Effect, StatusPatch } from '../rotation/decision.ts';
import type { Observation } from '../rotation/observation.ts';
import type { Actor } from './act/actor.ts';
import type { Observed, ObserveInput } from './observe/observe.ts';

/** What an effect learned. */
export interface EffectResult {
  /** Replaces the decision's message in the audit log. */
  readonly found?: string;
  /** Written to the status together with the decision's `after`. */
  readonly patch?: StatusPatch;
}

/** One status write, before an effect or after it. */
export interface StatusUpdate {
  readonly operation: TalosOperation;
  readonly decision: Decision;
  readonly observation: Observation;
  readonly patch: StatusPatch | undefined;
  /** The stage after this write. */
  readonly stage: OperationStage;
  /** ISO 8601. */
  readonly now: string;
}

/** An operation type's own part of the status, and the conditions that it maintains. */
export interface TypeStatus extends Partial<Pick<OperationStatus, 'caRotation' | 'keyRotation'>> {
  readonly conditions?: Extract<Decision, { kind: 'act' }>['conditions'];
}

/** Everything that the reconcile loop needs from an operation type. */
export interface OperationType {
  observe(input: ObserveInput): Promise<Observed>;
  /** Pure. */
  decide(observation: Observation, settings: Settings): Decision;
  /** Performs one effect. `status` already includes the decision's `mark`. */
  act(actor: Actor, effect: Effect, status: OperationStatus): Promise<EffectResult>;
  /** What to remove from the status when the effect certainly did not happen. */
  unmark?(mark: StatusPatch | undefined): StatusPatch;
  /** Pure. */
  report(update: StatusUpdate): TypeStatus;
}

/** Applies a patch to a type's part of the status; `undefined` removes a field. */
export function patched<T extends object>(current: T, patch: StatusPatch | undefined): T {
  if (patch === undefined) return current;
  const merged = Object.entries({ ...current, ...patch }).filter(([, value]) => value !== undefined);
  return Object.fromEntries(merged) as T;
}
