import {
  HANDOFF_ANNOTATION,
  handoffToken,
  isCaTarget,
  type OperationStatus,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { descriptorsOf } from '../ca/targets/index.ts';
import { isWaived } from '../clients/model.ts';
import { printable } from '../clients/printable.ts';
import { someNames } from '../names.ts';
import { plannedCredentials } from './copies.ts';
import { type OwnerStep, workloadSteps } from './step.ts';

/** Whether an operation replaces the user's talosconfig or kubeconfig. */
export function hasHandoff(operation: TalosOperation): boolean {
  return descriptorsOf(targetsOfOperation(operation).filter(isCaTarget)).some(({ handOff }) => handOff);
}

/** The operation that is replacing the credentials of a completed one, once it has stored its new CAs. */
export function newerHandOff(completed: TalosOperation, all: readonly TalosOperation[]): TalosOperation | undefined {
  if (completed.status.stage !== 'Done') return undefined;
  return all.find(
    (each) => each.status.stage !== 'Done' && each.status.caRotation.certificates.length > 0 && hasHandoff(each),
  );
}

/** Whether the owner has completed the hand-off, and the operation has not moved on yet. */
export function isHandOffComplete({ metadata, status }: Pick<TalosOperation, 'metadata' | 'status'>): boolean {
  return (
    status.stage === 'AwaitingCredentials' &&
    metadata.annotations[HANDOFF_ANNOTATION] === handoffToken(status.caRotation)
  );
}

/** The message of a paused operation. A hand-off can be completed during the pause, and takes effect after it. */
export function pausedText(operation: TalosOperation): string {
  return isHandOffComplete(operation)
    ? 'paused; the hand-off is complete, so the old credentials stop working after you resume'
    : 'paused; nothing more changes until you resume';
}

/** The node that has gone down while the operation waits at the hand-off, according to its status. */
export function downAtHandOff({ reason, subject }: Pick<OperationStatus, 'reason' | 'subject'>): string | undefined {
  return reason === 'AwaitingCredentials' ? subject?.node : undefined;
}

const EXPORT_KEYS: OwnerStep = {
  text: 'Only the controller has the new keys. Export the bundle, and store the file safely',
  command: 'cluster bundle-export',
  needsOnlyStore: true,
};

const HAND_OUT: OwnerStep = {
  text: "Give the new credentials only to those outside the cluster who should have full access, such as CI jobs and colleagues. They are an administrator's, so issue limited ones after the rotation (Ichor cannot see this step)",
  command: 'cluster credentials',
  topic: 'credentials',
};

/** What the steps at the hand-off depend on. */
export interface HandOff {
  readonly operation: TalosOperation;
  /** Whether only the controller has the new keys. */
  readonly isExportDue?: boolean | undefined;
}

/** What the owner must do before acknowledging the hand-off, worst first. Empty at any other time. */
export function stepsBeforeSwitch({ operation, isExportDue }: HandOff): OwnerStep[] {
  const { metadata, spec, status } = operation;
  if (status.stage !== 'AwaitingCredentials' || metadata.deletionTimestamp !== undefined) return [];
  const copies = plannedCredentials(operation);
  return [
    ...(spec.rotation?.compromised
      ? [{ text: 'Do not wait long: the leaked credentials still work.', endsWithHandOff: true }]
      : []),
    ...(isExportDue ? [EXPORT_KEYS] : []),
    ...workloadSteps(operation),
    HAND_OUT,
    ...clientSteps(operation),
    ...(copies
      ? [
          {
            text: `Replace any talosconfig or kubeconfig in these Secrets: ${copies}. Ichor does not check them again.`,
          },
        ]
      : []),
  ];
}

function clientSteps({ spec, status }: TalosOperation): OwnerStep[] {
  const { list = [], total = 0 } = status.clients ?? {};
  const open = list.filter(({ name, state }) => state !== 'switched' && !isWaived(name, spec.waivedClients));
  const names = [...new Set(open.map(({ name }) => printable(name, 80)))];
  if (names.length === 0 && total <= list.length) return [];
  const which = [someNames(names), total > list.length && `${total - list.length} that the status does not name`];
  const text = `Check that these clients have switched (${which.filter(Boolean).join(', and ')})`;
  return [{ text, command: 'cluster clients' }];
}
