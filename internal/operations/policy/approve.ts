import { APPROVED_BY_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import {
  APPROVE_ANNOTATION,
  type PairStatus,
  type PolicyClusterStatus,
  ROTATION_POLICY,
  type RotationPolicy,
} from '../../../api/v1alpha1/resources/index.ts';
import { type KubeClient, whoAmI } from '../../../pkg/kube/index.ts';
import { type ObjectName, objectsOf, retryOnConflict } from '../../store/kubernetes/index.ts';
import { OperationError } from '../error.ts';

export interface Approval {
  /** The key revision to approve. The approval is refused if a different one is pending. */
  readonly revision?: number | undefined;
  /** Approves although the Standby has not reported `Prepared`. */
  readonly force?: boolean | undefined;
  /** Who approves. Defaults to the client's own user. */
  readonly user?: string | undefined;
}

/** The policies of one namespace, or of all. */
export function listPolicies(client: KubeClient, namespace?: string): Promise<readonly RotationPolicy[]> {
  return objectsOf<RotationPolicy>(client, ROTATION_POLICY, namespace).list();
}

/** Reads a RotationPolicy. Errors: `not-found`. */
export async function getPolicy(client: KubeClient, { namespace, name }: ObjectName): Promise<RotationPolicy> {
  const policy = await objectsOf<RotationPolicy>(client, ROTATION_POLICY, namespace).get(name);
  if (policy !== undefined) return policy;
  throw new OperationError('not-found', `RotationPolicy "${name}" not found in namespace ${namespace}`);
}

/** The status of a policy's Active cluster, if its next encryption key is waiting for approval. */
export function pendingApproval(policy: RotationPolicy): PolicyClusterStatus | undefined {
  return policy.status?.clusters.find(({ pair }) => pair?.role === 'Active' && pair.phase === 'WaitingApproval');
}

/**
 * Approves a pair's pending key revision, so that the Active cluster starts to encrypt with it. Idempotent while the
 * revision is pending. Errors: `not-found`, `refused`.
 */
export function approveRevision(
  client: KubeClient,
  at: ObjectName,
  approval: Approval = {},
): Promise<PolicyClusterStatus> {
  return retryOnConflict(async () => {
    const policy = await getPolicy(client, at);
    const pending = checkApproval(policy, approval);
    const checkValue = pending.pair?.checkValue;
    // Keep an existing approval, so that the report names whoever approved first.
    if (policy.metadata.annotations?.[APPROVE_ANNOTATION] === checkValue) return pending;
    const user = approval.user ?? (await whoAmI(client)).user;
    const annotations = { [APPROVE_ANNOTATION]: checkValue, [APPROVED_BY_ANNOTATION]: user };
    await objectsOf(client, ROTATION_POLICY, at.namespace).patch(policy, { metadata: { annotations } });
    return pending;
  });
}

/** Why the pending key revision may not be approved. `undefined` if it may. */
export function approvalRefusal(policy: RotationPolicy, approval: Approval): OperationError | undefined {
  try {
    checkApproval(policy, approval);
    return undefined;
  } catch (error) {
    if (error instanceof OperationError) return error;
    throw error;
  }
}

/** Checks that the pending key revision may be approved, and returns its cluster's status. Errors: `refused`. */
export function checkApproval(policy: RotationPolicy, { revision, force }: Approval): PolicyClusterStatus {
  const pending = pendingApproval(policy);
  if (pending?.pair === undefined) throw nothingPending(policy);
  const { pair } = pending;
  if (revision !== undefined && revision !== pair.revision) {
    throw new OperationError('refused', `revision ${pair.revision} is pending, not ${revision}`);
  }
  if (pending.state === 'Blocked' || pending.reason === 'InvalidPolicy') {
    throw new OperationError('refused', `${pending.reason}: ${pending.message}`, 'Fix this first.');
  }
  if (policy.spec.suspend)
    throw new OperationError('refused', 'the policy is suspended', 'Set spec.suspend to false first.');
  if (pair.standby !== 'Prepared' && force !== true) {
    throw new OperationError(
      'refused',
      `the Standby has not reported that it prepared revision ${pair.revision}`,
      `Wait for its report, or confirm on the Standby that it is Prepared with key check value ${pair.checkValue} and use --force.\n${forceWarning(pair)}`,
    );
  }
  return pending;
}

export function forceWarning({ revision, replacesLeakedKey }: PairStatus): string {
  const choice = replacesLeakedKey ? 'The leaked key stays in use until you approve. ' : '';
  return `${choice}With --force and a Standby that lacks the key, a failover loses every encrypted object, including all Secrets, until the Standby has loaded revision ${revision}.`;
}

function nothingPending({ metadata, status }: RotationPolicy): OperationError {
  const roles = status?.clusters.map(({ pair }) => pair?.role) ?? [];
  return roles.includes('Standby') && !roles.includes('Active')
    ? new OperationError('refused', `policy ${metadata.name} manages the Standby`, 'Approve on the Active.')
    : new OperationError('refused', `no revision of policy ${metadata.name} is waiting for approval`);
}
