/**
 * The stages of a CA rotation, each a state that the whole cluster must reach. In `Pending` nothing has been written or
 * applied yet, and `Done` follows verification. The stage only moves forward.
 */
export const CA_STAGES = [
  'Pending',
  'Accepting',
  'AwaitingCredentials',
  'Issuing',
  'Dropping',
  'Finalizing',
  'Done',
] as const;

/** One stage of a CA rotation. */
export type CaStage = (typeof CA_STAGES)[number];

/** The stages of a key rotation. */
export const KEY_STAGES = ['Pending', 'Accepting', 'Issuing', 'Rewriting', 'Dropping', 'Finalizing', 'Done'] as const;

/** One stage of a key rotation. */
export type KeyStage = (typeof KEY_STAGES)[number];

/** The stages of all operation types, merged into one list that preserves the order of each type. */
export const OPERATION_STAGES = [
  'Pending',
  'Accepting',
  'AwaitingCredentials',
  'Issuing',
  'Rewriting',
  'Dropping',
  'Finalizing',
  'Done',
] as const;

/** One stage of any operation. */
export type OperationStage = (typeof OPERATION_STAGES)[number];

/** Whether `stage` comes at or after `other`. */
export function isAtLeast(stage: OperationStage, other: OperationStage): boolean {
  return OPERATION_STAGES.indexOf(stage) >= OPERATION_STAGES.indexOf(other);
}
