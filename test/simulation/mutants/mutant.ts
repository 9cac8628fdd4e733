import type { Scenario } from '../harness/index.ts';

/** Replaces the first `find` in a file. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A deliberate fault in product code, which one invariant must notice. */
export interface Mutant {
  /** The label of that invariant, such as `S3`. */
  readonly invariant: string;
  readonly name: string;
  readonly edits: readonly Edit[];
  /** At least one of these runs must break the invariant. */
  readonly scenarios: readonly Scenario[];
}

/** Shorthand for an `Edit`. */
export function edit(file: string, find: string, replace: string): Edit {
  return { file, find, replace };
}
