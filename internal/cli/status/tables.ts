import { CA_TARGETS, type CaTarget } from '../../../api/v1alpha1/index.ts';
import type { ResourceCondition } from '../../../api/v1alpha1/resources/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import type { ClusterStatus, MachineStatus } from '../../operations/status/status.ts';
import { textTable } from '../text-table.ts';

const CA_STATES: Readonly<Record<string, string>> = {
  Before: 'in sync',
  Accepting: 'trusts new',
  Issuing: 'uses new',
  Dropping: 'rotated',
  Foreign: 'DRIFTED',
};

/** The nine secrets of the bundle. Only CAs expire. */
export function secretTable({ secrets, certificates }: Pick<ClusterStatus, 'secrets' | 'certificates'>): string {
  const rows = secrets.map(({ target, fingerprint, createdAt, expiresAt }) => [
    target,
    shortFingerprint(fingerprint) || '-',
    expiresAt?.slice(0, 10) ?? '-',
    `${certificates.find(({ name }) => name === target)?.daysLeft ?? '-'}`,
    createdAt?.slice(0, 10) ?? 'unknown',
    // The curve alone, so that the table fits in 80 columns.
    certificates.find(({ name }) => name === target)?.keyType.replace(/^ecdsa-/, '') ?? '-',
  ]);
  return textTable([['SECRET', 'FINGERPRINT', 'EXPIRES', 'DAYS', 'CREATED', 'KEY'], ...rows]);
}

/** Formats the table of nodes, then why each Node is not ready. Other faults are printed as findings. */
export function nodeTable(machines: readonly MachineStatus[], cordoned: readonly string[] = []): string {
  const heading = ['NODE', 'ROLE', 'VERSION', 'STATUS', 'CERTIFICATE AUTHORITIES'];
  const rows = machines.map(({ name, role, version, node, standing, problem, unhealthy }) => [
    name,
    role,
    version ?? 'unknown',
    `${isNotReady(node) || unhealthy ? 'NotReady' : node}${cordoned.includes(name) ? ',Cordoned' : ''}`,
    problem === null ? caStates(standing) : 'unknown',
  ]);
  const problems = machines
    .filter(({ node, problem }) => problem === null && isNotReady(node))
    .map(({ name, node }) => `${name}: ${node}`);
  return [textTable([heading, ...rows]), ...problems].join('\n');
}

/** Summarizes a node's CAs: one state if they all share it, or else each state other than `in sync` with its CAs. */
function caStates(standing: MachineStatus['standing']): string {
  const stateOf = (target: CaTarget): string | undefined => CA_STATES[standing[target] ?? ''];
  const groups = [...Map.groupBy(CA_TARGETS.filter(stateOf), stateOf)];
  if (groups.length <= 1) return groups[0]?.[0] ?? '-';
  return groups
    .filter(([state]) => state !== CA_STATES.Before)
    .map(([state, targets]) => `${state}: ${targets.join(', ')}`)
    .join('; ');
}

/** Whether a Node's state is the message of a failing Ready condition, rather than one of the three fixed values. */
function isNotReady(node: string): boolean {
  return !['Ready', 'unknown', 'no Node'].includes(node);
}

/** The conditions of a TalosCluster. */
export function conditionTable(conditions: readonly ResourceCondition[]): string {
  if (conditions.length === 0) return 'The controller has not reported on this cluster yet.';
  const rows = conditions.map(({ type, status, reason, message }) => [type, status, reason, message]);
  return textTable([['CONDITION', 'STATUS', 'REASON', 'MESSAGE'], ...rows]);
}
