// Runs in the simulated world, and the checkers that judge them.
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
