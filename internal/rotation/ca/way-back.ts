import { ISSUED_ANNOTATION } from '../../../api/v1alpha1/clients.ts';
import { HANDOFF_ANNOTATION, type OperationCondition } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import { act, type Decision } from '../decision.ts';
import type { Observation } from '../observation.ts';

// In its own cluster, the controller stores the new Kubernetes CA behind the API that is about to require it. Unless
// somebody has a certificate or an export of that CA, the switch locks everyone out.

/** Why the hand-off accepts no acknowledgement. */
export const NO_WAY_BACK =
  'nobody has fetched the new credentials or an export, and the controller stores the new keys in this cluster, so the switch would lock everyone out';

/** The condition that tells a user who may not read the bundle about that. It is present only while it is true. */
export const UNSAVED_CONDITION = {
  type: 'CredentialsUnsaved',
  status: 'True',
  reason: 'AwaitingCredentials',
  message: NO_WAY_BACK,
} as const satisfies Omit<OperationCondition, 'lastTransitionTime'>;

/** Whether completing the hand-off would leave nobody with access to the controller's own cluster. */
export function lacksWayBack({ operation, ownCa }: Pick<Observation, 'operation' | 'ownCa'>): boolean {
  return ownCa?.isExported === false && !operation.metadata.annotations[ISSUED_ANNOTATION];
}

/** A status, as the engine or the custom resource has it. */
export interface WithConditions {
  readonly conditions?: readonly { readonly type: string }[];
}

/** Whether the controller found no way back when it last wrote this status. */
export function reportsNoWayBack({ conditions }: WithConditions): boolean {
  return conditions?.some(({ type }) => type === UNSAVED_CONDITION.type) === true;
}

/**
 * Removes an acknowledgement that came too early. If it stayed, fetching the credentials would start the switch before
 * the owner has handed them out.
 */
export function discardAcknowledgement({ observation, stage }: Context): Decision | undefined {
  const { metadata, spec } = observation.operation;
  if (stage !== 'AwaitingCredentials' || !(HANDOFF_ANNOTATION in metadata.annotations) || !lacksWayBack(observation))
    return undefined;
  const message = `removed the acknowledgement of the hand-off: ${NO_WAY_BACK}`;
  return act({ kind: 'update-status' }, spec.paused ? 'PausedByUser' : 'AwaitingCredentials', message, {
    dropsHandoff: true,
  });
}
