/** Replaces the first `find` in a file. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A bug that is planted in the product to measure the search. It names no scenario and no check. */
export interface Mutant {
  readonly name: string;
  /** The random search runs the engine under faults. The journeys run the commands, or the controller. */
  readonly huntedBy: 'search' | 'journeys' | 'controller-journeys';
  /** What the bug can make a user lose, if it is one of these. */
  readonly loses?: 'quorum' | 'data' | 'a secret';
  readonly edits: readonly Edit[];
}

/** Shorthand for an `Edit`. */
export function edit(file: string, find: string, replace: string): Edit {
  return { file, find, replace };
}
