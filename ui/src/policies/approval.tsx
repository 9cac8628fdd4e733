import { type ReactNode, useCallback, useState } from 'react';
import type { PendingApproval } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { api, type ClusterRef } from '../api/client.ts';
import { usePoll } from '../api/hooks.ts';
import { usePermissions } from '../api/permissions.ts';
import { Remedies } from '../components/command.tsx';
import { ConfirmButton } from '../components/controls.tsx';
import { MissingRight, Notice } from '../components/feedback.tsx';
import { dateTime, localized } from '../format.ts';

export function Approval({ target, approval }: { target: ClusterRef; approval: PendingApproval }): ReactNode {
  const { name, revision, message, approvesAt, refusal, force } = approval;
  const mayApprove = usePermissions(target, name)('ApproveKeyRevision');
  // The policy's status asks for the approval until the controller has seen it.
  const [approved, setApproved] = useState<number>();
  if (approved === revision && refusal === '')
    return (
      <div role="status">
        <Notice tone="success" title={`Key revision ${revision} is approved`}>
          <p>The controller continues the rotation in a moment.</p>
        </Notice>
      </div>
    );
  return (
    <Notice tone="warning" icon="clock" title={`Key revision ${revision} is waiting for approval`}>
      <p className="sentence">{localized(message)}</p>
      {approvesAt !== undefined && <p>Automatic approval: {dateTime(approvesAt)}</p>}
      {refusal !== '' && <p>It cannot be approved now: {refusal}</p>}
      {force && mayApprove && (
        <details>
          <summary>Approve without the Standby's report</summary>
          <Remedies remedies={[force]} />
        </details>
      )}
      {mayApprove === false && <MissingRight to="approve it" right="approve on rotationpolicies" />}
      {mayApprove && refusal === '' && (
        <ConfirmButton
          label="Approve"
          variant="primary"
          question={`Approve key revision ${revision}?`}
          effect="The revision may still be approved"
          work={() => api.approveKeyRevision({ ...target, name, revision }).then(() => setApproved(revision))}
        >
          The cluster will start to encrypt with this key. The Standby must be prepared, or it cannot read the new data.
        </ConfirmButton>
      )}
    </Notice>
  );
}

/** A cluster's pending approvals, for a page that does not watch the cluster. */
export function ClusterApprovals({ namespace, cluster }: ClusterRef): ReactNode {
  const { data } = usePoll(
    useCallback((signal: AbortSignal) => api.getCluster({ namespace, cluster }, { signal }), [namespace, cluster]),
    2_000,
  );
  return data?.cluster?.pendingApprovals.map((approval) => (
    <Approval key={approval.name} target={{ namespace, cluster }} approval={approval} />
  ));
}
