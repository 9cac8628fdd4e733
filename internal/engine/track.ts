import type { CaRotationStatus, OperationStage, OperationStatus, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { BundleReplacements } from '../../pkg/bundle/index.ts';
import type { RenderOptions } from '../../pkg/machineconfig/index.ts';
import type { Act, ConfigChange, Decision, StatusPatch } from '../rotation/decision.ts';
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

// biome-ignore lint/suspicious/noConfusingVoidType: most effects are functions that return nothing.
export type Performed = EffectResult | void;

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

/** What a track adds to a status write. */
export interface TrackStatus
  extends Partial<Pick<OperationStatus, 'caRotation' | 'joinRotation' | 'keyRotation' | 'repair'>> {
  readonly conditions?: Act['conditions'];
}

/** Changes the text of one machine config. */
export type Renderer = (config: string, options: RenderOptions) => string;

/**
 * The I/O of one track, which is one kind of work in an operation: rotating CAs, keys or join secrets, or repairing
 * drift. The track's decisions are in `internal/rotation`.
 */
export interface EngineTrack {
  readonly readsWorkers: boolean;
  /** Replaces the common observation, for a track that always runs alone. */
  observeNodes?(input: ObserveInput): Promise<Observed>;
  /** Adds the track's readings to the common observation. */
  observe?(input: ObserveInput, base: Observed): Promise<Observed>;
  /** Returns the function that makes this track's edits to a machine config, or `undefined` if `change` has none. */
  renderer(actor: Actor, change: ConfigChange): Promise<Renderer | undefined>;
  /** Stores what must outlive the old bundle, and returns what the bundle still lacks. Safe to repeat. */
  replacements(actor: Actor): Promise<BundleReplacements>;
  /** Removes this track's rotation record when the operation ends. Safe to repeat. */
  removeRecord(actor: Actor, end: 'complete' | 'abandon'): Promise<void>;
  /** Computes this track's part of the status, without I/O. `caRotation` already has the update's patch. */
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
