import type { Moment } from '../run.ts';
import { processEnds } from './process-ends.ts';

/** A known limit: the time by which the clock was set forward counts as waited, once another process has resumed. */
export function skippedMs({ world, scenario }: Pick<Moment, 'world' | 'scenario'>): number {
  const jumps = (scenario.happenings ?? []).flatMap((each) => (each.what === 'clock' && each.byMs > 0 ? [each] : []));
  const isResumedAfter = (time: number): boolean => processEnds(world).some((at) => at >= time);
  return jumps.reduce((sum, { at, byMs }) => sum + (isResumedAfter(at) ? byMs : 0), 0);
}
