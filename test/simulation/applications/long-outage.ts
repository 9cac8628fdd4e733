// Finds an outage in the story of a run, so that a pin can judge that outage and no other.
import { timesOf } from './pin.ts';
import type { Finding } from './run.ts';

export const LONG_OUTAGE = "W8 no outage is five minutes longer than the script's";

/** How much of the excess over the script a cause may leave unexplained. */
const SLACK_SECONDS = 120;

/** The check and the story round their seconds differently. */
const ROUNDING_SECONDS = 2;

/** A failure whose story runs from the stop that began the outage to the pod that ended it. */
export interface Outage extends Finding {
  readonly beganAt: number;
  /** The same failure with the story before that stop. */
  readonly before: Finding;
}

/**
 * Builds the predicate of a pin of `LONG_OUTAGE`. `explain` returns how many seconds of the outage have the pin's cause.
 * The rest must be about as short as the script's outage.
 */
export function explainedBy(explain: (outage: Outage) => number): (failure: Finding) => boolean {
  return (failure) => {
    const [, seconds, least] = /for (\d+) s, not (\d+) s/.exec(failure.message).map(Number);
    const outage = outageOf(failure, seconds);
    return outage !== undefined && seconds - explain(outage) <= least + SLACK_SECONDS;
  };
}

function outageOf(failure: Finding, seconds: number): Outage | undefined {
  const { apps, story } = failure;
  const eventsOf = (what: string) =>
    story.flatMap((line, index) =>
      timesOf({ ...failure, story: [line] }, `^\\S+ ${apps[0].name}-\\S+ on \\S+ ${what}`).map((at) => ({ at, index })),
    );
  const ends = eventsOf('is ready');
  for (const stop of eventsOf('stops: ')) {
    const end = ends.find(({ at }) => Math.abs(at - stop.at - seconds) <= ROUNDING_SECONDS);
    if (end === undefined) continue;
    const before = { ...failure, story: story.slice(0, stop.index) };
    return { ...failure, story: story.slice(stop.index, end.index + 1), beganAt: stop.at, before };
  }
  return undefined;
}
