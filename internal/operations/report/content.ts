import { TARGETS } from '../../../api/v1alpha1/index.ts';
import type { Evidence } from '../../store/evidence.ts';
import type { AuditEntry } from '../../store/index.ts';
import { isUserAction } from '../audit.ts';
import { clientGaps } from './clients.ts';
import { type SecretRow, secretRows } from './secret-rows.ts';

/** The fields of an audit report that are set when it is generated, rather than recorded by the operation. */
export interface ReportHeader {
  readonly cluster: string;
  readonly generatedAt: string;
  readonly ichorVersion: string;
  /** The CA that issued the signing certificate. */
  readonly signedBy: { readonly target: string; readonly fingerprint: string };
}

/** The content of an audit report. docs/reference/formats.md describes the fields. */
export interface Report extends ReportHeader, Omit<Evidence, 'probes' | 'gaps'> {
  readonly schemaVersion: 1;
  /** Absent in reports from before the join secrets could be rotated. */
  readonly secrets?: readonly SecretRow[];
  readonly rejected: readonly { readonly what: string; readonly response: string }[];
  readonly notVerified: readonly string[];
  readonly userActions: readonly Pick<AuditEntry, 'time' | 'message'>[];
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

/**
 * Builds the content of an audit report. An old credential is listed as rejected only if a direct test of it was
 * refused, and otherwise as not verified.
 */
export function reportOf(header: ReportHeader, evidence: Evidence, audit: readonly AuditEntry[]): Report {
  const { probes, gaps, ...facts } = evidence;
  const targets = facts.replaced.map(({ target }) => target);
  const untouched = TARGETS.filter((target) => !targets.includes(target));
  return {
    schemaVersion: 1,
    ...header,
    ...facts,
    secrets: secretRows(evidence),
    rejected: probes
      .filter(({ outcome }) => outcome === 'refused')
      .map(({ what, message }) => ({ what, response: message })),
    notVerified: [
      ...probes
        .filter(({ outcome }) => outcome !== 'refused')
        .map(({ what, outcome, message }) => `${OUTCOMES[outcome] ?? 'Not tested'}: ${what}: ${message}`),
      ...gaps,
      ...clientGaps(evidence),
      ...targets.flatMap((target) => LIMITS[target] ?? []),
      ...(untouched.length === 0 ? [] : [`Not rotated by this operation: ${untouched.join(', ')}.`]),
      'Copies of the old keys, such as archives and backups, were not located or destroyed.',
      'The requester is read from an annotation that anyone who can edit the operation can set.',
    ],
    userActions: audit
      .filter((entry) => isUserAction(entry) && entry.operation === facts.operation && entry.time >= facts.startedAt)
      .map(({ time, message }) => ({ time, message })),
  };
}
