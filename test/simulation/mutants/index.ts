import { BLIND_MUTANTS } from './blind.ts';
import { INFORMED_MUTANTS } from './informed.ts';
import type { Mutant } from './mutant.ts';

/** Every planted bug, including those that the search does not find. */
export const MUTANTS: readonly Mutant[] = [...INFORMED_MUTANTS, ...BLIND_MUTANTS];
