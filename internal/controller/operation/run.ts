import { tmpdir } from 'node:os';
import { isBeingAborted, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import {
  EXPORT_RECEIPTS_ANNOTATION,
  type OperationResource,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { type EngineStore, type EvacuationHook, type Reconciled, saysTheSame } from '../../engine/index.ts';
import { ownerOf } from '../../operations/claim.ts';
import { createEvacuationHook } from '../../operations/hook/evacuation-hook.ts';
import { driveOperation } from '../../operations/run.ts';
import { withdrawnFromSpec } from '../../rotation/membership/approvals.ts';
import { stepsAfterAbort } from '../../rotation/owner-steps/aborted-hand-off.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { StoreError } from '../../store/index.ts';
import { type KubernetesStore, lacksHealthCondition } from '../../store/kubernetes/index.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';
import type { ControllerContext } from '../context.ts';
import { keyOf } from '../queue.ts';
import { hookRefusal } from './order.ts';
import { type Successor, shouldYield } from './turns.ts';

/**
 * Runs the engine on one operation until it ends or the context's signal aborts.
 *
 * @returns `cli` or `operation` if it stopped early so that the CLI or another operation can run
 */
export async function runEngine(
  context: ControllerContext,
  store: KubernetesStore,
  resource: OperationResource,
): Promise<Successor | undefined> {
  const { clock, connections, settings, signal, log } = context;
  const { name, uid } = resource.metadata;
  const startedAt = clock.monotonic();
  const report = progressReporter(context, store, resource);
  const withCurrentAdvice = adviceRefresher(context, store);
  const engineStore: EngineStore = {
    ...store,
    async readOperation() {
      // An operation that was recreated under the same name has to wait for its own turn.
      const operation = await store.readOperation(name);
      if (operation?.metadata.uid !== uid) return undefined;
      // Remove excluded and retired nodes from the approved nodes in the spec, since a user's patch leaves them there.
      const spec = withdrawnFromSpec(operation);
      return spec ? store.updateOperation(operation, { spec }) : withCurrentAdvice(operation);
    },
    async writeRecord(record) {
      if ((await store.readOperation(name))?.status.caRotation.certificates.length) {
        throw new StoreError('missing', 'rotation.yaml', 'was removed. Restore it, or delete the operation');
      }
      await store.writeRecord(record);
    },
  };

  async function afterMark(effect: string): Promise<void> {
    if (context.beforeFirstReboot === undefined || effect !== 'reboot') return;
    const { entries } = await store.readAudit();
    if (entries.filter((each) => each.operation === name && each.effect === 'reboot').length === 1)
      context.beforeFirstReboot();
  }

  // Rewrite a status from an earlier Ichor release, to add the missing health condition. The engine would not do so
  // while the operation waits, because it writes only changes.
  const inherited = resource.status && lacksHealthCondition(resource.status) && (await store.readOperation(name));
  if (inherited) await store.updateOperation(inherited, { status: inherited.status });

  let successor: Successor | undefined;
  await driveOperation(
    {
      ports: { clock, connections, store: engineStore, evacuation: allowedHooksOnly(context), afterMark },
      settings,
      signal,
      hasSuccessor: true,
      owner: await ownerOf(store),
      others: {
        listOperations: async () =>
          context.operations.ofCluster(store).filter(isLeakResponse).flatMap(parseUnlessRejected),
      },
      // The engine logs every reconcile, with the full cause of a wait. The reporter logs only changes.
      log: { ...log, info: (event, fields) => log.debug?.(event, { cluster: keyOf(store), ...fields }) },
      async onLook(reconciled) {
        report(reconciled);
        successor = await shouldYield(context, store, reconciled, clock.monotonic() - startedAt);
        // Also stop once Ichor's finalizer is gone: another controller's may keep an aborted operation in existence.
        return successor !== undefined || reconciled.operation.metadata.finalizers.length === 0;
      },
    },
    name,
  );
  return successor;
}

/** Rewrites the status at the hand-off after each export, which changes the advice but nothing that the engine reads. */
function adviceRefresher(
  { clusters }: ControllerContext,
  store: KubernetesStore,
): (operation: TalosOperation) => Promise<TalosOperation> {
  let advised: string | undefined;
  return async (operation) => {
    const receipts = clusters.get(store)?.metadata.annotations?.[EXPORT_RECEIPTS_ANNOTATION];
    if (operation.status.reason !== 'AwaitingCredentials' || receipts === advised) return operation;
    const written = await store.updateOperation(operation, { status: operation.status });
    advised = receipts;
    return written;
  };
}

/**
 * Creates a hook runner that refuses programs outside `--allow-evacuation-hook`. It checks every call, because the spec
 * can change after the operation has started.
 */
function allowedHooksOnly({ allowedHooks, env, signal }: ControllerContext): EvacuationHook {
  const hook = createEvacuationHook({ env, directory: tmpdir(), signal });
  return {
    ask: async (call) =>
      allowedHooks.includes(call.program) ? hook.ask(call) : { outcome: 'Refused', found: hookRefusal(allowedHooks) },
  };
}

/** Records an operation's end on its cluster, with what an abort means for clients that have the new credentials. */
function recordEnd(
  events: ControllerContext['events'],
  cluster: TalosCluster,
  {
    operation,
    reason,
    message,
  }: { readonly operation: TalosOperation; readonly reason: string; readonly message: string },
): void {
  const { metadata, status } = operation;
  events.record(cluster, { type: 'Normal', reason, note: `operation ${metadata.name}: ${message}` });
  if (!isBeingAborted(operation)) return;
  for (const { text, command } of stepsAfterAbort(status.stage, targetsOfOperation(operation)))
    events.record(cluster, { type: 'Warning', reason, note: `operation ${metadata.name}: ${text}: ichor ${command}` });
}

/**
 * Logs each change of an operation's progress. Steps, blocks and the hand-off also become Events on the operation, and
 * its completion or abort becomes an Event on the TalosCluster.
 */
function progressReporter(
  { log, events, clusters }: ControllerContext,
  store: KubernetesStore,
  resource: OperationResource,
): (reconciled: Reconciled) => void {
  const { name } = resource.metadata;
  let last = '';
  let lastEvent = '';
  return ({ decision, operation }) => {
    const { reason } = decision;
    const { stage } = operation.status;
    const { message } = decision.kind === 'wait' && reason !== 'CallFailed' ? operation.status : decision;
    const effect = decision.kind === 'act' ? decision.effect.kind : undefined;
    const cluster = clusters.get(store);
    if (cluster && (effect === 'complete' || effect === 'abandon'))
      recordEnd(events, cluster, { operation, reason, message });
    const text = `${decision.kind} ${stage} ${message}`;
    if (saysTheSame(last, text)) return;
    last = text;
    log.info(decision.kind, { cluster: keyOf(store), operation: name, stage, reason, effect, message });
    const isWarning = decision.kind === 'blocked' || reason === 'CallFailed' || reason === 'PastPointOfNoReturn';
    if (!isWarning && effect === undefined && reason !== 'AwaitingCredentials') return;
    // Compare without the numbers, so that a long step with a progress counter records only one Event.
    const event = text.replaceAll(/(?<=\s)\d+/g, '');
    if (event !== lastEvent)
      events.record(resource, { type: isWarning ? 'Warning' : 'Normal', reason, note: `${stage}: ${message}` });
    lastEvent = event;
  };
}
