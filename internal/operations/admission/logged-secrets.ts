import { adviceFor, isRepair, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey, revisionOfKey } from '../../../api/v1alpha1/key-source.ts';
import { cipherLabel } from '../../../pkg/machineconfig/index.ts';
import { planesLoggingRewrite } from '../../engine/keys/inspect.ts';
import { PLACEHOLDER, planEncryption } from '../../rotation/keys/preflight.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import { finalLayout } from '../../rotation/keys/route.ts';
import { changesEncryption } from '../../rotation/keys/targets.ts';
import type { Observation } from '../../rotation/observation.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { keyContextOf } from '../../rotation/tracks.ts';
import type { Facts } from './facts.ts';
import type { Refusal } from './move.ts';
import { byHand } from './steps.ts';

/**
 * Refuses a new rotation of the encryption key whose rewrite would copy the Secrets into an audit log. Only one that can
 * wait is refused: not a leak response, a repair, an interrupted rotation, or a key that a pair's other side may use.
 */
export async function loggedSecretsRefusal(
  { view, settings }: Facts,
  observation: Observation,
): Promise<Refusal | undefined> {
  const { operation, store } = observation;
  const { spec, status } = operation;
  if (!changesEncryption(targetsOfOperation(operation)) || status.stage !== 'Pending') return undefined;
  if (isLeakResponse(operation) || isRepair(spec) || keepsKey(spec)) return undefined;
  const context = keyContextOf(observation, settings);
  if (context.record !== undefined || changesEncryption(store.lostTargets ?? [])) return undefined;
  const { route } = planEncryption(context, PLACEHOLDER);
  if (revisionOfKey(cipherLabel(writerFor(finalLayout(route), 'secrets'))) > 0) return undefined;
  const planes = (await planesLoggingRewrite(view.session, context, route)).filter(({ isRead }) => isRead);
  if (planes.length === 0) return undefined;
  return {
    reason: 'AuditLogsSecrets',
    message: `the rewrite would copy Secrets, unencrypted, into the audit log of ${planes.map(({ name }) => name).join(', ')}`,
    first: [byHand(adviceFor('AuditLogsSecrets'))],
  };
}
