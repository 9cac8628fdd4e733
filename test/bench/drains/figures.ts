import { REPLICAS, STATEFUL_SET } from './workloads.ts';

/** The cluster at one moment. */
export interface State {
  /** For each workload, the node of each pod that is ready and not terminating. */
  readonly ready: Readonly<Record<string, readonly string[]>>;
  readonly cordoned: readonly string[];
  /** The boot ID that each Node reports. */
  readonly boots: Readonly<Record<string, string>>;
}

/** A state, which holds until the next sample. */
export interface Sample {
  readonly at: number;
  /** The time since the reading before it. */
  readonly gapMs: number;
  readonly state: State;
}

/** One reboot of every node: from the first cordon until the last node is uncordoned and every replica is ready. */
export interface Round {
  readonly seconds: number;
  /** Each node from its cordon to its uncordon, with the fewest ready replicas that the StatefulSet had. */
  readonly drains: readonly { readonly node: string; readonly seconds: number; readonly fewestReady: number }[];
  /** The length of each time that a workload had no ready pod, in seconds. */
  readonly outages: Readonly<Record<string, readonly number[]>>;
}

export function isSettled({ ready, cordoned }: State): boolean {
  return cordoned.length === 0 && Object.entries(REPLICAS).every(([app, count]) => ready[app]?.length === count);
}

interface Span {
  readonly seconds: number;
  readonly states: readonly State[];
}

const secondsBetween = (from: Sample, to: Sample): number => Math.round((to.at - from.at) / 1_000);

/** The periods in which a condition held. One that has not ended lasts until the last sample. */
function spansOf(samples: readonly Sample[], holds: (state: State) => boolean): (Span & { from: number })[] {
  return samples.flatMap((sample, from) => {
    if (!holds(sample.state) || (from > 0 && holds(samples[from - 1].state))) return [];
    const end = samples.findIndex(({ state }, index) => index > from && !holds(state));
    const states = samples.slice(from, end === -1 ? undefined : end).map(({ state }) => state);
    return [{ from, seconds: secondsBetween(sample, samples.at(end) ?? sample), states }];
  });
}

function roundOf(samples: readonly Sample[]): Round {
  const drains = Object.keys(samples[0].state.boots)
    .flatMap((node) => spansOf(samples, ({ cordoned }) => cordoned.includes(node)).map((span) => ({ node, ...span })))
    .sort((a, b) => a.from - b.from)
    .map(({ node, seconds, states }) => ({
      node,
      seconds,
      fewestReady: Math.min(...states.map(({ ready }) => ready[STATEFUL_SET].length)),
    }));
  const outagesOf = (app: string): number[] =>
    spansOf(samples, ({ ready }) => ready[app].length === 0).map(({ seconds }) => seconds);
  return {
    seconds: secondsBetween(samples[0], samples[samples.length - 1]),
    drains,
    outages: Object.fromEntries(Object.keys(REPLICAS).map((app) => [app, outagesOf(app)])),
  };
}

/** Splits the samples into rounds. A round that did not finish is left out. */
export function roundsOf(samples: readonly Sample[]): Round[] {
  const first = samples.findIndex(({ state }) => state.cordoned.length > 0);
  if (first === -1) return [];
  const before = Object.entries(samples[first].state.boots);
  const isRolled = ({ boots, cordoned }: State): boolean =>
    cordoned.length === 0 && before.every(([node, boot]) => boots[node] !== boot);
  const rolled = samples.findIndex(({ state }, index) => index > first && isRolled(state));
  const last = samples.findIndex(({ state }, index) => index >= rolled && isSettled(state));
  if (rolled === -1 || last === -1) return [];
  return [roundOf(samples.slice(first, last + 1)), ...roundsOf(samples.slice(rolled))];
}
