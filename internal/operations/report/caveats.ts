import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { lacksOnlyApidLog } from '../../rotation/clients/limits.ts';
import { AFTER_LEAK_ADVICE, ERASED_BY_REBOOTS } from '../../rotation/clients/report.ts';
import { isStandingLimit } from '../../store/client-evidence.ts';
import type { Evidence } from '../../store/evidence.ts';

/** Something that a report does not show. */
export interface Caveat {
  readonly text: string;
  /** Whether a flawless rotation of the same secrets has it too. */
  readonly isStanding: boolean;
}

/** For each target, what a rotation cannot verify. */
const LIMITS: Readonly<Record<string, string>> = {
  talos: 'Only new Talos API connections were tested. Open ones end when apid restarts or the node reboots.',
  kubernetes: 'Clients outside the cluster may still trust the old Kubernetes CA.',
  'kubernetes-aggregator':
    'Extension API servers were not tested. One that reads its CA only at start trusts the old aggregator CA until it restarts.',
  'etcd-encryption':
    'Earlier etcd snapshots and freed disk blocks may still hold data that the old key decrypts. Without a purge, so may old revisions in etcd.',
  'service-account': 'External systems that cache the JWKS may still accept tokens signed with the old key.',
  'cluster-identity': 'The discovery service keeps the records under the old identity for up to 30 minutes.',
};

const OUTCOMES: Readonly<Record<string, string>> = { indirect: 'Checked only indirectly', accepted: 'Still accepted' };

const gap = (text: string): Caveat => ({ text, isStanding: false });
const standing = (text: string): Caveat => ({ text, isStanding: true });

/** Everything that an operation did not verify directly. */
export function caveatsOf(evidence: Evidence): Caveat[] {
  const targets = evidence.replaced.map(({ target }) => target);
  const untouched = TARGETS.filter((target) => !targets.includes(target));
  const isAfterLeak = evidence.leftToUser !== undefined;
  const leavesLeak = isAfterLeak && untouched.some((target) => evidence.leaked?.includes(target) ?? true);
  return [
    ...evidence.probes
      .filter(({ outcome }) => outcome !== 'refused')
      .map(({ target, what, outcome, message }) => ({
        text: `${OUTCOMES[outcome] ?? 'Not tested'}: ${what}: ${message}`,
        // No service rejects an old identity, so it never has a direct test.
        isStanding: target === 'cluster-identity' && outcome === 'indirect',
      })),
    ...evidence.gaps.map(gap),
    ...clientCaveats(evidence, isAfterLeak),
    ...targets.flatMap((target) => LIMITS[target] ?? []).map(standing),
    ...(untouched.length === 0
      ? []
      : [{ text: `Not rotated by this operation: ${untouched.join(', ')}.`, isStanding: !leavesLeak }]),
    standing('Copies of the old keys, such as archives and backups, were not located or destroyed.'),
    standing('The requester is read from an annotation that anyone who can edit the operation can set.'),
  ];
}

function clientCaveats({ oldCredentialUse: use, accessChanges, startedAt }: Evidence, isAfterLeak: boolean): Caveat[] {
  const unlisted = (use?.total ?? 0) - (use?.clients.length ?? 0);
  const advice = { text: AFTER_LEAK_ADVICE, isStanding: !use?.total && !accessChanges?.added.length };
  // A result that an earlier release stored may blame the reboots although the audit log has a gap too.
  const isExcused = !isAfterLeak && lacksOnlyApidLog(use?.limits ?? [], startedAt);
  return [
    ...(use?.limits ?? []).map((limit) => ({
      text: `Use of old credentials: ${limit}`,
      isStanding: isStandingLimit(limit) || (isExcused && limit.endsWith(ERASED_BY_REBOOTS)),
    })),
    ...(unlisted > 0 ? [gap(`${unlisted} more clients used old credentials and are not listed.`)] : []),
    ...(accessChanges === undefined ? [] : [...accessChanges.unchecked.map(gap), advice]),
  ];
}
