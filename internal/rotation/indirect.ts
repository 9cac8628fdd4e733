import type { RefusalProof } from './observation.ts';

/** The first items of a list that grows with the cluster. */
export function firstOf(items: readonly string[], count = 12): string {
  const more = items.length - count;
  return `${items.slice(0, count).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** The clause of a completion message that names the indirect checks; empty if there were none. */
export function indirectChecks(refusals: readonly RefusalProof[] = []): string {
  const places = refusals
    .filter(({ outcome }) => outcome === 'indirect')
    .map(({ what }) => what.replace(/^.*? at | \(.*\)$/g, ''));
  return places.length === 0 ? '' : `; verified indirectly, from what the nodes report: ${firstOf(places, 20)}`;
}
