import { timestampMs } from '@bufbuild/protobuf/wkt';
import { type Outage, outageOf, QUORUM_LOST } from '../../../api/v1alpha1/outage.ts';
import type { Cluster, Material, PolicyProblem } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { DAY_MS } from '../format.ts';

export interface Finding {
  readonly tone: 'warning' | 'danger';
  readonly label: string;
}

export const EXPIRY_WARNING_DAYS = 90;

export function expiryTone({ expiresAt }: Material, now: number): Finding['tone'] | undefined {
  const leftMs = expiresAt === undefined ? Number.POSITIVE_INFINITY : timestampMs(expiresAt) - now;
  if (leftMs <= 0) return 'danger';
  return leftMs < EXPIRY_WARNING_DAYS * DAY_MS ? 'warning' : undefined;
}

/** The badge for a policy's problem on a cluster, and the words that follow the policy's name in its heading. */
export function policyLook({ reason }: PolicyProblem): Finding & { readonly predicate: string } {
  if (reason === 'InvalidPolicy') return { tone: 'danger', label: 'Invalid policy', predicate: 'is invalid' };
  if (reason === 'PolicyConflict') return { tone: 'warning', label: 'Policy conflict', predicate: 'skips a secret' };
  if (reason === 'RebootErasesData')
    return { tone: 'danger', label: 'Rotation skipped', predicate: 'skips a rotation' };
  if (reason === 'RotationOverdue') return { tone: 'warning', label: 'Rotation overdue', predicate: 'is overdue' };
  return { tone: 'danger', label: 'Policy blocked', predicate: 'is blocked' };
}

/** The badge and the heading of each kind of finding in the server's assessment. */
const KINDS: Readonly<Record<string, Finding & { readonly title: string }>> = {
  Exposed: { tone: 'danger', label: 'Secrets exposed', title: 'Leaked secrets are in use' },
  StoreOutdated: { tone: 'danger', label: 'Bundle mismatch', title: 'The secrets bundle does not match the cluster' },
  WorkloadFailing: { tone: 'danger', label: 'Workload failing', title: 'Workloads are failing after a rotation' },
  Blocked: { tone: 'danger', label: 'Blocked', title: 'An operation cannot proceed' },
  Unfinished: { tone: 'warning', label: 'Unfinished', title: 'A rotation is unfinished' },
  Unexported: { tone: 'danger', label: 'Key not exported', title: 'No export holds the encryption key' },
  Drift: { tone: 'warning', label: 'Drift', title: 'Nodes differ from the secrets bundle' },
  Unconfirmed: { tone: 'warning', label: 'Unconfirmed node', title: 'Nodes are not confirmed after a leak' },
  RebootRequired: { tone: 'warning', label: 'Reboot required', title: 'Control planes need a reboot' },
  NotReady: { tone: 'danger', label: 'Unhealthy', title: 'A node or etcd is unhealthy' },
  Unreadable: { tone: 'warning', label: 'Not fully checked', title: 'The cluster is not fully checked' },
};

const REFUSED_RESPONSE = {
  tone: 'danger',
  label: 'Leak response refused',
  title: 'A leak response was refused',
} as const;
/** The looks that replace that of a kind during an outage. Each title stands for the finding with that reason. */
const OUTAGES: Readonly<Record<Outage, typeof KINDS>> = {
  QuorumLost: { NotReady: { tone: 'danger', label: 'No quorum', title: QUORUM_LOST } },
  NoControlPlane: { Unreadable: { tone: 'danger', label: 'Unreachable', title: 'No control plane answers' } },
};
const NOT_READY = { tone: 'danger', label: 'Not ready', title: 'The cluster is not ready' } as const;

/** One underlying problem of a cluster, with the findings that it explains. */
export interface Cause extends Finding {
  readonly title: string;
  readonly messages: readonly string[];
  /** The raw error messages, and the findings that this problem causes. */
  readonly details: readonly string[];
  /** The names of the operations that this problem concerns. */
  readonly operations: readonly string[];
}

/** Groups the findings by cause. A cluster that is not ready gets a separate cause only if no finding explains it. */
export function causesOf({ findings, problem }: Cluster): Cause[] {
  const roots = findings.filter(({ causedBy, message }) => causedBy === '' && message !== problem);
  const explaining = problem === '' ? undefined : roots.find(({ operation }) => operation === '');
  const outage = outageOf(findings);
  const looks = new Map(roots.map(lookOf).map((look) => [look.title, look]));
  const causes = [...looks.values()].map((look): Cause => {
    const own = roots.filter((each) => lookOf(each).title === look.title);
    const effects = findings.filter(({ causedBy }) => causedBy === own[0]?.kind && look !== REFUSED_RESPONSE);
    const errors = [...own, ...effects].map(({ detail }) => detail);
    const explains = explaining !== undefined && own.includes(explaining);
    const shown = (outage && OUTAGES[outage][own[0]?.kind ?? '']) || look;
    return {
      ...shown,
      ...(explains && { tone: 'danger' }),
      messages: own.filter(({ reason }) => reason !== outage).map(({ message }) => message),
      details: [...effects.map(({ message }) => message), ...errors, explains ? problem : ''].filter(Boolean),
      operations: [...new Set(own.map(({ operation }) => operation))].filter(Boolean),
    };
  });
  if (problem === '' || explaining !== undefined) return causes;
  return [...causes, { ...NOT_READY, messages: [problem], details: [], operations: [] }];
}

function lookOf({ kind, operation }: Cluster['findings'][number]): Finding & { readonly title: string } {
  if (kind === 'Exposed' && operation !== '') return REFUSED_RESPONSE;
  return KINDS[kind] ?? { tone: 'warning', label: kind, title: kind };
}

/** What about a cluster needs attention, most urgent first. */
export function findingsOf(cluster: Cluster, now: number): Finding[] {
  const tones = cluster.materials.map((material) => expiryTone(material, now));
  const findings: (Finding | false)[] = [
    // Omit a problem that only repeats the active operation's state, which has a badge of its own.
    ...causesOf(cluster).filter(({ label }) => label !== cluster.activeOperation?.state),
    ...new Map(cluster.policyProblems.map(policyLook).map((look) => [look.label, look])).values(),
    tones.includes('danger') && { tone: 'danger', label: 'CA expired' },
    tones.includes('warning') && { tone: 'warning', label: 'CA expires soon' },
    cluster.backupStale && { tone: 'warning', label: 'Backup stale' },
    cluster.pendingApprovals.length > 0 && { tone: 'warning', label: 'Approval pending' },
  ];
  return findings.filter((finding) => finding !== false);
}

export function needsAttention(cluster: Cluster, now: number): boolean {
  const state = cluster.activeOperation?.state ?? '';
  return ['Blocked', 'ActionRequired', 'Stopped'].includes(state) || findingsOf(cluster, now).length > 0;
}
