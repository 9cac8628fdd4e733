import type { PolicyClusterStatus, RotationPolicy } from '../../../api/v1alpha1/resources/index.ts';
import { timedApprovalOf } from '../../policy/approval.ts';
import { overdueProblem, whyOverdue } from '../../policy/overdue.ts';
import { nextRunOf } from '../../policy/summary.ts';
import { textTable } from '../text-table.ts';

type Shown = Pick<RotationPolicy, 'status'> &
  Partial<Pick<RotationPolicy, 'spec'>> & { readonly metadata: { readonly name: string } };

/** The policies of one namespace, for a terminal. */
export function statusText(namespace: string, policies: readonly Shown[], now: number): string {
  if (policies.length === 0) return `No RotationPolicy in namespace ${namespace}. Choose another with -n.`;
  return policies.map((policy) => policyText(namespace, policy, now)).join('\n\n');
}

function policyText(namespace: string, policy: Shown, now: number): string {
  const { metadata, status } = policy;
  if (status === undefined)
    return `${metadata.name}: no status yet. Check that a controller is running and watches namespace ${namespace}.`;
  const overdue = overdueProblem(policy, now);
  const notable = status.conditions.flatMap((each) => {
    if (each.type === 'Ready') return [(each.status === 'True' && overdue) || each];
    return each.type === 'BundleBackupStale' && each.status === 'True' ? [each] : [];
  });
  const rows = status.clusters.map((each) => [
    each.name,
    String(each.revision),
    whyOverdue(policy, each, now) === undefined ? each.state : 'Overdue',
    nextRunOf(policy, each)?.replace(/\.\d+/, '') ?? '-',
    each.message,
  ]);
  return [
    ...notable.map(({ reason, message }) => `${metadata.name}: ${reason}: ${message}`),
    textTable([['CLUSTER', 'REVISION', 'STATE', 'NEXT RUN', 'DETAIL'], ...rows]),
    ...status.clusters.flatMap((each) => pairText(each, timedApprovalOf(policy, each))),
  ].join('\n');
}

function pairText({ name, pair, current }: PolicyClusterStatus, approvesAt: string | undefined): string[] {
  if (pair === undefined) return [];
  const parts = [
    `role ${pair.role}`,
    pair.phase && `revision ${pair.revision} is ${pair.phase}`,
    pair.checkValue && `key check value ${pair.checkValue}`,
    pair.replacesLeakedKey && 'the current key has leaked',
    pair.standbyRevision !== undefined && `the Standby is at revision ${pair.standbyRevision}`,
    pair.standby &&
      current?.approveAt &&
      (approvesAt ? `timed approval at ${approvesAt}` : 'the timed approval is on hold'),
  ];
  return [`${name}: ${parts.filter(Boolean).join(', ')}`];
}
