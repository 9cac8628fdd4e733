import {
  ACKNOWLEDGED_BY_ANNOTATION,
  APPROVED_BY_ANNOTATION,
  HANDOFF_ANNOTATION,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { type KubeClient, whoAmI } from '../../../pkg/kube/index.ts';
import type { OperationChange } from '../store.ts';

/** Adds the client's user to a change that acknowledges a hand-off or approves a key, unless it names one. */
export async function withConfirmingUser(
  client: KubeClient,
  { metadata, spec }: TalosOperation,
  change: OperationChange,
): Promise<OperationChange> {
  const token = change.annotations?.[HANDOFF_ANNOTATION];
  const missing = [
    token !== undefined && token !== metadata.annotations[HANDOFF_ANNOTATION] && ACKNOWLEDGED_BY_ANNOTATION,
    change.spec?.keyRotation?.awaitApproval === false &&
      spec.keyRotation?.awaitApproval !== false &&
      APPROVED_BY_ANNOTATION,
  ].flatMap((key) => (key && change.annotations?.[key] === undefined ? [key] : []));
  if (missing.length === 0) return change;
  const { user } = await whoAmI(client);
  return {
    ...change,
    annotations: { ...change.annotations, ...Object.fromEntries(missing.map((key) => [key, user])) },
  };
}
