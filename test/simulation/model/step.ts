import { ENDLESS, type State } from './state.ts';

/** One step of the protocol. */
export interface Step {
  /** Ichor's action, by its name in `DOING`. Absent if the step is not Ichor's. */
  readonly act?: string;
  /** A description of the step: the progress of Ichor's action, or what happens to a node. */
  readonly what: string;
  /** The node that the step affects, or {@link NOBODY}. */
  readonly machine: number;
  /** Whether the step is a fault, and so cannot occur once faults stop. */
  readonly isFault: boolean;
  /** The step's effect in the product's audit trail. Absent if the step leaves no entry. */
  readonly effect?: string | undefined;
  readonly to: State;
}

/** Uses up one call fault, unless they are unlimited. */
export function lessCalls(state: State): State {
  return state.calls === ENDLESS ? state : { ...state, calls: state.calls - 1 };
}

/** Uses up one external disruption, unless they are unlimited. */
export function lessForeign(state: State): State {
  return state.foreign === ENDLESS ? state : { ...state, foreign: state.foreign - 1 };
}
