import { type Context, controlPlanes, isKnown } from '../context.ts';
import { act, type Decision, waitFor } from '../decision.ts';
import { isServing } from '../restart.ts';
import { conditionOf } from './stages/condition.ts';
import { TARGETS } from './targets/index.ts';

const reason = 'ResettingAuthentication';
const NAME = 'extension-apiserver-authentication';

/**
 * Removes the CAs of an aborted rotation from extension-apiserver-authentication, which API servers only add to. A
 * control plane that was not rolled back adds them again, so once `isPatient` is false there is one attempt at most.
 */
export function unpublishNewCas(context: Context, isPatient: boolean): Decision | undefined {
  const reading = context.observation.kubernetes.authentication;
  if (context.stage === 'Pending' || reading === undefined) return undefined;
  if (!reading.known || !reading.value.present) {
    const message = reading.known ? `waiting for the API servers to recreate ${NAME}` : `${NAME}: ${reading.message}`;
    return isPatient && controlPlanes(context).some(isServing) ? waitFor({ reason, message }) : undefined;
  }
  const isRepeated = conditionOf(context, 'AuthenticationReset') !== undefined;
  const mayHelp = isPatient && controlPlanes(context).every(isKnown);
  if (!holdsNewCa(context) || (isRepeated && !mayHelp)) return undefined;
  const message = `${NAME} trusts a new CA; deleting it so that the API servers recreate it`;
  const conditions = [{ type: 'AuthenticationReset', status: 'False', reason, message } as const];
  return act({ kind: 'reset-authentication', uid: reading.value.uid }, reason, message, { conditions });
}

/** A clause for the abort's last message if extension-apiserver-authentication may still hold a new CA. */
export function mayStayPublished(context: Context): string[] {
  const reading = context.observation.kubernetes.authentication;
  if (context.stage === 'Pending' || reading === undefined || (reading.known && !holdsNewCa(context))) return [];
  return [`${NAME} may still trust the new ones: when the cluster is healthy, run ichor config apply`];
}

/**
 * Whether extension-apiserver-authentication holds a new CA. A CA that a control plane still accepts, such as the
 * user's, does not count.
 */
function holdsNewCa(context: Context): boolean {
  const reading = context.observation.kubernetes.authentication;
  if (!reading?.known || !reading.value.present) return false;
  const published = reading.value;
  const planes = controlPlanes(context).filter(isKnown);
  return context.status.certificates.some(({ name, new: ca }) => {
    const { published: field, accepted } = TARGETS[name];
    const isIn = (list: readonly string[]): boolean => list.includes(ca);
    return (
      field !== undefined && isIn(published[field]) && !planes.some(({ talos }) => isIn(accepted(talos.value.pki)))
    );
  });
}
