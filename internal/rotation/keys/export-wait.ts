import type { OperationStage, Remedy, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import type { Context } from '../context.ts';
import { type Blocker, blockedBy, type Decision, RECHECK_MS } from '../decision.ts';
import { waitAtMost } from '../hold.ts';
import { type Note, notes } from '../notes.ts';
import { isLeakResponse } from '../queue.ts';
import { fix, run } from '../remedies/remedy.ts';
import { HURRIED_ANNOTATION } from '../workloads/restart.ts';
import { type KeyContext, keysOf } from './context.ts';
import { type EncryptionPlan, isKeyObservation, type KeyExport } from './observation.ts';
import { writerFor } from './resources.ts';
import { finalLayout } from './route.ts';

// In its own cluster, the controller stores the new encryption key in a Secret that this key is about to encrypt. Unless
// an export holds the key, nothing could open that Secret, or any other, in a later snapshot.

/** The resource in which a policy keeps its export for snapshots, as an encryption config names it. */
export const EXPORT_RESOURCE = 'controllerrevisions.apps';

/** Whether a snapshot would hold a policy's export encrypted, under one of these encryption configs. */
export function hidesExport(layouts: readonly EncryptionLayout[]): boolean {
  return layouts.some((layout) => writerFor(layout, EXPORT_RESOURCE).provider !== 'identity');
}

/** The way to get a key out of the cluster. */
export const EXPORT_NOW: Remedy = run('Export the bundle, and store the file outside the cluster.', [
  'cluster',
  'bundle-export',
]);

/** Whether a leak makes the operation too urgent to wait for an export. */
export function skipsExportWait(operation: TalosOperation): boolean {
  return isLeakResponse(operation) || HURRIED_ANNOTATION in operation.metadata.annotations;
}

/** What is known of the new key's exports, if the rotation has to wait for one. */
function awaitedExport(
  { observation: { operation, keyExport } }: KeyContext,
  encryption: EncryptionPlan | undefined,
): (KeyExport & { readonly isHidden: boolean }) | undefined {
  if (keyExport === undefined || encryption === undefined) return undefined;
  if (skipsExportWait(operation)) return undefined;
  if (!isLocalKey(writerFor(finalLayout(encryption.route), 'secrets'))) return undefined;
  const isHidden = hidesExport(encryption.route);
  return keyExport.isExported || (keyExport.isInSnapshots && !isHidden) ? undefined : { ...keyExport, isHidden };
}

/** Delays Issuing until an export holds the new encryption key. */
export function awaitExport(context: Context, next: OperationStage): Decision | undefined {
  if (next !== 'Issuing' || !isKeyObservation(context.observation)) return undefined;
  const keys = keysOf(context);
  const awaited = awaitedExport(keys, keys.record?.encryption);
  if (awaited === undefined) return undefined;
  const { policy, isHidden } = awaited;
  const cause = 'the new encryption key is stored only in this cluster, in a Secret that it is about to encrypt';
  const blocker = (message: string, ...others: readonly string[]): Blocker => ({
    reason: 'AwaitingExport',
    message,
    remedies: [EXPORT_NOW, ...others.map(fix)],
  });
  if (isHidden) {
    const why = `A policy's export does not count, because the cluster encrypts ${EXPORT_RESOURCE} or is about to`;
    return blockedBy(blocker(`${cause}. ${why}`));
  }
  if (policy === undefined) {
    const unattended = 'To pass unattended, set spec.export.recipients in a RotationPolicy that selects this cluster.';
    return blockedBy(blocker(`${cause}, so no later etcd snapshot could be opened`, unattended));
  }
  const failing = blocker(
    `${cause}, and the policy ${policy} has not exported it`,
    `Fix what the Ready condition of the RotationPolicy ${policy} names.`,
  );
  const awaits = `waiting for the policy ${policy} to export the new encryption key`;
  return waitAtMost(context, { ...failing, awaits }, { limitMs: context.settings.graceMs, recheckAfterMs: RECHECK_MS });
}

/** Announces that wait in a plan. No earlier export could clear it, so it does not fail a dry run. */
export function exportNotes(context: KeyContext, encryption: EncryptionPlan | undefined): Note[] {
  const awaited = awaitedExport(context, encryption);
  return notes(
    'check',
    awaited &&
      (awaited.isHidden || awaited.policy === undefined) &&
      'The controller keeps the new encryption key in this cluster, so the rotation waits before Issuing until you run ichor cluster bundle-export.',
  );
}
