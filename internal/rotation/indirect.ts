import { someNames } from './names.ts';
import type { Probe } from './refusals.ts';

/**
 * The clause of a completion message that names the endpoints that were verified only from what the nodes report. Empty
 * if there were none.
 */
export function indirectChecks(refusals: readonly Probe[] = []): string {
  const places = refusals
    .filter(({ outcome }) => outcome === 'indirect')
    .map(({ what }) => what.replace(/^.*? at | \(.*\)$/g, ''));
  return places.length === 0 ? '' : `; verified indirectly, from what the nodes report: ${someNames(places, 20)}`;
}
