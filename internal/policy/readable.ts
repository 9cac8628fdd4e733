import type { PairReport, PolicyClusterStatus } from '../../api/v1alpha1/resources/index.ts';
import type { PolicyObservation } from './model.ts';
import { hasKeyOf } from './pair.ts';
import { derivedRevision } from './revisions.ts';

type Member = Pick<PairReport, 'member' | 'role' | 'activeRevision' | 'revision' | 'phase' | 'checkValue' | 'keys'>;

/**
 * Why the Standby could not decrypt what the Active writes, as far as this policy knows. Reports nothing until the
 * Active has rolled out the first shared key, because replication starts only then.
 */
export function whyUnreadable(
  { clusters, reports }: PolicyObservation,
  statuses: readonly PolicyClusterStatus[],
): string | undefined {
  const own = clusters.flatMap(({ name, side, keys }): Member[] => {
    const status = statuses.find((each) => each.name === name);
    return side && status?.pair ? [{ ...status.pair, ...side, activeRevision: derivedRevision(status), keys }] : [];
  });
  const members = [...own, ...reports.filter(({ member }) => !own.some((each) => each.member === member))];
  const active = members.find(({ role }) => role === 'Active');
  if (active === undefined || active.activeRevision === 0) return undefined;
  const standby = members.find((each) => each.role === 'Standby' && !canRead(each, active));
  if (standby !== undefined) return `the Standby ${standby.member} lacks the key that ${active.member} writes with`;
  return members.length < clusters.length ? 'the Standby has never reported its keys' : undefined;
}

function canRead(standby: Member, { keys, activeRevision }: Member): boolean {
  const reads = standby.keys?.reads;
  if (keys !== undefined && reads !== undefined) return keys.writes.every((key) => reads.includes(key));
  return standby.activeRevision >= activeRevision || (standby.revision === activeRevision && hasKeyOf(standby));
}
