import { isAtLeast, isBeingAborted, type TalosOperation, tracksOf } from '../../../api/v1alpha1/index.ts';
import { ADMIN_CREDENTIALS } from '../../../api/v1alpha1/resources/admin-credentials.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { descriptorsOf } from '../../rotation/ca/targets/index.ts';
import { hasHandoff, newerHandOff } from '../../rotation/owner-steps/before-switch.ts';
import { authoritiesFor } from '../handoff/credentials.ts';
import { isUnderWay, targetsAskedFor } from '../operations.ts';
import type { Facts } from './facts.ts';
import type { IssueCredentials, Refusal } from './move.ts';
import { byHand } from './steps.ts';
import { missingRecordRefusal, storeNotCurrent } from './store.ts';

/** Why credentials must not be issued, merged or acknowledged now. */
export async function credentialsRefusal(
  { action, operation }: IssueCredentials,
  facts: Facts,
): Promise<Refusal | undefined> {
  if (action === 'renew' || action === 'merge') {
    if (operation === undefined) return replacedTalosCa(facts);
    return action === 'merge' && isBeforeHandOff(operation) ? mergeTooEarly(operation) : undefined;
  }
  if (operation === undefined) return notAwaiting('no operation is in progress', action);
  const { metadata, status } = operation;
  if (action === 'download' && !hasHandoff(operation))
    return refusal(
      `operation ${metadata.name} does not replace the talosconfig or kubeconfig`,
      'Keep the ones that you have.',
    );
  const isDue =
    action === 'download' ? isAtLeast(status.stage, 'AwaitingCredentials') : status.stage === 'AwaitingCredentials';
  if (!isDue) return notAwaiting(`the operation ${metadata.name} is in stage ${status.stage}`, action);
  const elsewhere = action === 'download' ? await notItsOwn(operation, facts) : undefined;
  if (elsewhere !== undefined) return elsewhere;
  // A user whose role may acknowledge, but may not read the keys, is not checked.
  return missingRecordRefusal(facts).catch((error: unknown) =>
    isKubeError(error, 'forbidden') ? undefined : Promise.reject(error),
  );
}

/** Refuses a download of credentials that are about to be withdrawn, or that another rotation's CAs would issue. */
async function notItsOwn(operation: TalosOperation, { store }: Facts): Promise<Refusal | undefined> {
  const { metadata, status } = operation;
  if (isBeingAborted(operation))
    return refusal(`operation ${metadata.name} is being aborted`, 'Keep the credentials from before it.');
  if (status.stage !== 'Done') return undefined;
  const newer = newerHandOff(operation, await store.listOperations());
  if (newer !== undefined)
    return refusal(
      `operation ${newer.metadata.name} is replacing these credentials`,
      'Download them from that operation.',
    );
  const state = await store.readState();
  const isRotating = Object.values(ADMIN_CREDENTIALS).some((ca) => authoritiesFor(state, ca).trust.length > 1);
  return isRotating && !isUnderWay(operation)
    ? refusal('an unfinished rotation is replacing these credentials', 'Finish it with ichor cluster rotate.')
    : undefined;
}

/**
 * Refuses to issue credentials if the nodes no longer trust the bundle's Talos CA. The stored talosconfig may then be
 * the only one that still works, and a renewal would overwrite it.
 */
async function replacedTalosCa(facts: Facts): Promise<Refusal | undefined> {
  const isUntrusted = await facts.view.controlPlanes().then(
    () => false,
    (error: { readonly kind?: unknown }) => String(error.kind).startsWith('untrusted'),
  );
  // Without a talosconfig the store has no endpoints, and there is nothing to overwrite.
  const report = isUntrusted ? await facts.drift().catch(() => undefined) : undefined;
  return report && storeNotCurrent(facts, report.observation.machines, 'repair');
}

/** Whether the operation has yet to replace the admin credentials. */
function isBeforeHandOff(operation: TalosOperation): boolean {
  if (!tracksOf(operation.spec).includes('ca')) return false;
  const targets = targetsAskedFor(operation);
  const isHandedOff = targets.length === 0 || descriptorsOf(targets).some(({ handOff }) => handOff);
  return isHandedOff && !isAtLeast(operation.status.stage, 'Issuing');
}

/** Refuses a merge before the hand-off, because the current credentials stop working in later stages. */
function mergeTooEarly({ metadata, status }: TalosOperation): Refusal {
  const waits =
    status.stage === 'AwaitingCredentials'
      ? 'is waiting for you to complete its hand-off'
      : `is in stage ${status.stage} and will issue new credentials`;
  return refusal(
    `the operation ${metadata.name} ${waits}; --merge would merge the old ones`,
    'Use --acknowledge --merge once it reaches AwaitingCredentials.',
  );
}

function notAwaiting(where: string, action: 'download' | 'acknowledge'): Refusal {
  return action === 'download'
    ? refusal(`${where}, not AwaitingCredentials`, 'Wait for that stage.')
    : refusal(
        `${where}; the hand-off can only be completed in stage AwaitingCredentials`,
        'Try again once it has reached that stage.',
      );
}

function refusal(message: string, advice: string): Refusal {
  return { reason: 'AwaitingCredentials', message, first: [byHand(advice)] };
}
