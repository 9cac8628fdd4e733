import type { Mutant } from './mutant.ts';

/** Bugs that were chosen from the product's code alone, without a look at the checks or the scenarios. */
export const BLIND_MUTANTS: readonly Mutant[] = [];
