// Runs rotations on a simulated cluster, and checks their invariants.
export { createOnlooker } from './afterwards.ts';
export { CHECKERS, checkersFor, KEY_CHECKERS } from './checkers/index.ts';
export type { Circumstances } from './circumstances.ts';
export type { Happening } from './happenings.ts';
export { pairsOfFaults, recoveryFaults, singleFaults } from './plans.ts';
export {
  type Checker,
  type Moment,
  type RunOptions,
  type RunResult,
  run,
  type Scenario,
  type Violation,
} from './run.ts';
