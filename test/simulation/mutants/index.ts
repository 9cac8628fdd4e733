import { LIVENESS_MUTANTS } from './liveness.ts';
import type { Mutant } from './mutant.ts';
import { SAFETY_MUTANTS } from './safety.ts';

/** One mutant for each invariant. */
export const MUTANTS: readonly Mutant[] = [...SAFETY_MUTANTS, ...LIVENESS_MUTANTS];
