/** Replaces the first `find` in a file. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A bug that is planted in the product to test whether the fault search finds it, with no hint of where to look. */
export interface Mutant {
  readonly name: string;
  /**
   * Which search must find the bug. `search` runs the engine under random faults. The other two run random sequences of
   * user actions, with the CLI or with the controller.
   */
  readonly huntedBy: 'search' | 'journeys' | 'controller-journeys';
  /** The severe harm that the bug can cause, if any: lost etcd quorum, lost data, or a lost or exposed secret. */
  readonly loses?: 'quorum' | 'data' | 'a secret';
  readonly edits: readonly Edit[];
}

/** Shorthand for an `Edit`. */
export function edit(file: string, find: string, replace: string): Edit {
  return { file, find, replace };
}
