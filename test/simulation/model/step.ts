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
  /** The name of the action that this step logs in the product's audit log. Absent if it logs nothing. */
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
