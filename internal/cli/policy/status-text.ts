import type { PolicyClusterStatus, RotationPolicy } from '../../../api/v1alpha1/resources/index.ts';
import { timedApprovalOf } from '../../policy/approval.ts';
import { nextRunOf } from '../../policy/summary.ts';
import { textTable } from '../text-table.ts';

type Shown = Pick<RotationPolicy, 'status'> &
  Partial<Pick<RotationPolicy, 'spec'>> & { readonly metadata: { readonly name: string } };

/** The policies of one namespace, for a terminal. */
export function statusText(namespace: string, policies: readonly Shown[]): string {
  if (policies.length === 0) return `No RotationPolicy in namespace ${namespace}. Choose another with -n.`;
  return policies.map((policy) => policyText(namespace, policy)).join('\n\n');
}

function policyText(namespace: string, policy: Shown): string {
  const { metadata, status } = policy;
  if (status === undefined)
    return `${metadata.name}: no status yet. Check that a controller is running and watches namespace ${namespace}.`;
  const notable = status.conditions.filter(
    (each) => each.type === 'Ready' || (each.type === 'BundleBackupStale' && each.status === 'True'),
  );
  const rows = status.clusters.map((each) => [
    each.name,
    String(each.revision),
    each.state,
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
