import { timestampMs } from '@bufbuild/protobuf/wkt';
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

export function isInvalid({ reason }: PolicyProblem): boolean {
  return reason === 'InvalidPolicy';
}

/** What about a cluster needs attention, most urgent first. */
export function findingsOf(cluster: Cluster, now: number): Finding[] {
  const tones = cluster.materials.map((material) => expiryTone(material, now));
  const findings: (Finding | false)[] = [
    cluster.problem !== '' && { tone: 'danger', label: 'Not ready' },
    cluster.policyProblems.some(isInvalid) && { tone: 'danger', label: 'Invalid policy' },
    !cluster.policyProblems.every(isInvalid) && { tone: 'danger', label: 'Policy blocked' },
    tones.includes('danger') && { tone: 'danger', label: 'CA expired' },
    tones.includes('warning') && { tone: 'warning', label: 'CA expires soon' },
    cluster.drift.length > 0 && { tone: 'warning', label: 'Drift' },
    cluster.backupStale && { tone: 'warning', label: 'Backup stale' },
    cluster.pendingApprovals.length > 0 && { tone: 'warning', label: 'Approval pending' },
  ];
  return findings.filter((finding) => finding !== false);
}

export function needsAttention(cluster: Cluster, now: number): boolean {
  const state = cluster.activeOperation?.state ?? '';
  return ['Blocked', 'ActionRequired', 'Stopped'].includes(state) || findingsOf(cluster, now).length > 0;
}
