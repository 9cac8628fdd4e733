import type { CaRotationStatus, OperationStage, OperationStatus, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { BundleReplacements } from '../../pkg/bundle/index.ts';
import type { RenderOptions } from '../../pkg/machineconfig/index.ts';
import type { Act, ConfigChange, Decision, StatusPatch } from '../rotation/decision.ts';
import type { Observation } from '../rotation/observation.ts';
import type { Actor } from './act/actor.ts';
import type { Observed, ObserveInput } from './observe/observe.ts';

/** The result of an action that the engine performed, for the audit log and the status. */
export interface EffectResult {
  /** What the action found. It replaces the action's default message in the audit log. */
  readonly found?: string;
  /** Additional status fields to write once the action has succeeded. */
  readonly patch?: StatusPatch;
}

// biome-ignore lint/suspicious/noConfusingVoidType: most effects are functions that return nothing.
export type Performed = EffectResult | void;

/** The input for one write of an operation's status, such as before or after an action. */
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

/** The status fields and conditions that one kind of work, such as a key rotation, adds to a status write. */
export interface TrackStatus
  extends Partial<Pick<OperationStatus, 'caRotation' | 'joinRotation' | 'keyRotation' | 'repair'>> {
  readonly conditions?: Act['conditions'];
}

/** Changes the text of one machine config. */
export type Renderer = (config: string, options: RenderOptions) => string;

/**
 * The I/O for one kind of work in an operation: rotating CAs, keys or join secrets, or repairing drift. The logic that
 * chooses each step is in `internal/rotation`.
 */
export interface EngineTrack {
  readonly readsWorkers: boolean;
  /**
   * Replaces the default way to read the nodes. Only for work that is never combined with another kind, as a repair.
   */
  observeNodes?(input: ObserveInput): Promise<Observed>;
  /** Reads the extra state that this kind of work needs, and adds it to the observation `base`. */
  observe?(input: ObserveInput, base: Observed): Promise<Observed>;
  /** Returns a function that edits a machine config for this kind of work, or `undefined` if `change` needs no edit. */
  renderer(actor: Actor, change: ConfigChange): Promise<Renderer | undefined>;
  /** Saves data that must outlive the old bundle, and returns the new secrets that the bundle lacks. Safe to repeat. */
  replacements(actor: Actor): Promise<BundleReplacements>;
  /** Removes the rotation record of this kind of work when the operation ends. Safe to repeat. */
  removeRecord(actor: Actor, end: 'complete' | 'abandon'): Promise<void>;
  /** Computes the status fields for this kind of work, without I/O. `caRotation` already includes `update.patch`. */
  report(update: StatusUpdate, caRotation: CaRotationStatus): TrackStatus;
}

/** Applies a patch to a part of the status; `undefined` removes a field. */
export function patched<T extends object>(current: T, patch: StatusPatch | undefined): T {
  if (patch === undefined) return current;
  const merged = Object.entries({ ...current, ...patch }).filter(([, value]) => value !== undefined);
  return Object.fromEntries(merged) as T;
}

/** The fields of a patch that belong to the part of the status with this schema. */
export function partOf(patch: StatusPatch | undefined, { shape }: { readonly shape: object }): StatusPatch | undefined {
  return patch && Object.fromEntries(Object.entries(patch).filter(([field]) => field in shape));
}
