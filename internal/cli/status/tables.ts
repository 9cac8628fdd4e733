import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import type { ResourceCondition } from '../../../api/v1alpha1/resources/index.ts';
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
    fingerprint.slice(0, 16) || '-',
    expiresAt?.slice(0, 10) ?? '-',
    `${certificates.find(({ name }) => name === target)?.daysLeft ?? '-'}`,
    createdAt?.slice(0, 10) ?? 'unknown',
  ]);
  return textTable([['SECRET', 'FINGERPRINT', 'EXPIRES', 'DAYS', 'CREATED'], ...rows]);
}

/** One row per node and one column per CA, followed by the problems of the nodes that have any. */
export function nodeTable(machines: readonly MachineStatus[]): string {
  const heading = [
    'NODE',
    'ROLE',
    'VERSION',
    'STATUS',
    ...CA_TARGETS.map((target) => `${target.replace('kubernetes-', '').toUpperCase()} CA`),
  ];
  const rows = machines.map(({ name, role, version, node, standing, problem }) => [
    name,
    role,
    version ?? 'unknown',
    isNotReady(node) ? 'NotReady' : node,
    ...CA_TARGETS.map((target) => (problem === null ? (CA_STATES[standing[target] ?? ''] ?? '-') : 'unknown')),
  ]);
  const problems = machines
    .filter(({ node, problem }) => problem !== null || isNotReady(node))
    .map(({ name, node, problem }) => `${name}: ${problem ?? node}`);
  return [textTable([heading, ...rows]), ...problems].join('\n');
}

/** Any other value is the message of the Node's Ready condition. */
function isNotReady(node: string): boolean {
  return !['Ready', 'unknown', 'no Node'].includes(node);
}

/** The conditions of a TalosCluster. */
export function conditionTable(conditions: readonly ResourceCondition[]): string {
  if (conditions.length === 0) return 'The controller has not reported on this cluster yet.';
  const rows = conditions.map(({ type, status, reason, message }) => [type, status, reason, message]);
  return textTable([['CONDITION', 'STATUS', 'REASON', 'MESSAGE'], ...rows]);
}
