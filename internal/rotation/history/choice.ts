import type { Target } from '../../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../../api/v1alpha1/leaked-secrets.ts';
import { type HeldSecret, leakedAmong } from '../leaks.ts';
import type { History } from './changes.ts';
import { isOlderThanAny } from './order.ts';
import { recordedValue } from './revival.ts';

/** The list of leaked secrets and the history in the cluster's ConfigMaps. Either may be forged. */
export interface Recorded {
  readonly leaked: readonly LeakedSecret[];
  readonly published: History;
}

/** The value of one secret that a control plane uses. */
export interface Candidate {
  readonly name: string;
  readonly secret: HeldSecret | undefined;
  /** The value's place in an unfinished rotation. A higher one is newer. */
  readonly rank: number;
}

/** The candidates with the highest rank whose value is the most common among those. Several values may tie. */
export function leadersOf<T extends Candidate>(candidates: readonly T[]): T[] {
  const newest = candidates.filter(({ rank }) => candidates.every((other) => other.rank <= rank));
  const groups = [...Map.groupBy(newest, valueIn).values()];
  return groups.filter(({ length }) => groups.every((other) => other.length <= length)).flat();
}

/**
 * Why an import must not take the leading value of a secret. The cluster's records never choose a value, not even in a
 * tie. They can only object to the one that the nodes give.
 */
export function disputeOf(target: Target, candidates: readonly Candidate[], recorded: Recorded): string | undefined {
  const [first, ...rest] = leadersOf(candidates);
  if (first === undefined) return undefined;
  const disagree = `${namesOf(candidates)} disagree on ${target}`;
  if (rest.some((each) => valueIn(each) !== valueIn(first))) return `${disagree}, and none is clearly right`;
  const newer = candidates.filter(
    (each) =>
      isOlderThanAny(recorded.published, target, valueIn(first), [valueIn(each)]) ||
      (isRevoked(recorded, first.secret) && !isRevoked(recorded, each.secret)),
  );
  if (newer.length === 0) return undefined;
  return `${disagree}, and the cluster's records, which any admin can edit, say that the value on ${namesOf(newer)} is newer`;
}

/** Whether the cluster lists a secret as leaked and replaced. */
export function isRevoked({ leaked }: Recorded, secret: HeldSecret | undefined): boolean {
  return secret !== undefined && leakedAmong(leaked, [secret]).some(({ revoked }) => revoked);
}

/** The fingerprint by which the history names a candidate's value. Empty if it has none. */
export function valueIn({ secret }: Pick<Candidate, 'secret'>): string {
  return recordedValue(secret) ?? '';
}

function namesOf(candidates: readonly Candidate[]): string {
  return candidates.map(({ name }) => name).join(', ');
}
