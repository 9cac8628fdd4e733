import {
  isAtLeast,
  type OperationStage,
  operationAbandonable,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { ADMIN_CREDENTIALS } from '../../../api/v1alpha1/resources/admin-credentials.ts';
import type { OwnerStep } from './step.ts';

// From the hand-off on, the owner may have given credentials from the new CAs to clients. An abort removes those CAs.

/** The kinds of file that an abort in this stage invalidates, such as `talosconfig and kubeconfig`. Empty if none. */
function invalidated(stage: OperationStage, targets: readonly Target[]): string {
  if (!isAtLeast(stage, 'AwaitingCredentials')) return '';
  return Object.entries(ADMIN_CREDENTIALS)
    .flatMap(([file, ca]) => (targets.includes(ca) ? file : []))
    .join(' and ');
}

/** What to say before and during an abort. `directory` is the cluster directory, which keeps the earlier files. */
export function abortWarning(operation: TalosOperation, directory?: string): string | undefined {
  const files = invalidated(operation.status.stage, targetsOfOperation(operation));
  if (files === '' || !operationAbandonable(operation).abandonable) return undefined;
  const where =
    directory === undefined
      ? 'Afterwards, ichor cluster credentials issues working ones.'
      : `They are in ${directory}.`;
  return `An abort invalidates the new ${files} from the hand-off. Clients that have switched must go back to their earlier credentials. ${where}`;
}

/** The step after the abort of a rotation of these targets. */
export function stepsAfterAbort(stage: OperationStage, targets: readonly Target[], directory?: string): OwnerStep[] {
  const files = invalidated(stage, targets);
  if (files === '') return [];
  const where = directory === undefined ? '' : `, which are in ${directory}`;
  return [
    {
      text: `The abort invalidated the new ${files} from the hand-off. Give clients that had switched their earlier credentials again${where}. If you no longer have those, get working ones`,
      command: 'cluster credentials',
      restoresAccess: true,
    },
  ];
}
