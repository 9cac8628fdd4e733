import {
  ACKNOWLEDGED_BY_ANNOTATION,
  APPROVAL_ANNOTATION,
  APPROVED_BY_ANNOTATION,
  HANDOFF_ANNOTATION,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';

const UNNAMED = 'A user whose name was not recorded';

/** Who or what let an operation pass its hand-off and its approval, one sentence each. */
export function confirmationsOf({ metadata: { annotations }, spec }: TalosOperation): string[] {
  const acknowledger = annotations[ACKNOWLEDGED_BY_ANNOTATION] ?? (annotations[HANDOFF_ANNOTATION] && UNNAMED);
  const approver = annotations[APPROVED_BY_ANNOTATION] ?? (spec.keyRotation?.awaitApproval === false && UNNAMED);
  return [
    acknowledger && `${acknowledger} acknowledged the new credentials.`,
    annotations[APPROVAL_ANNOTATION] ?? (approver && `${approver} approved the new keys.`),
  ].flatMap((sentence) => sentence || []);
}
