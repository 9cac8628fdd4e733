import { tmpdir } from 'node:os';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { type EngineStore, type EvacuationHook, type Reconciled, saysTheSame } from '../../engine/index.ts';
import { ownerOf } from '../../operations/claim.ts';
import { createEvacuationHook } from '../../operations/hook/evacuation-hook.ts';
import { driveOperation } from '../../operations/run.ts';
import { withdrawnFromSpec } from '../../rotation/membership/approvals.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { StoreError } from '../../store/index.ts';
import { type KubernetesStore, lacksHealthCondition } from '../../store/kubernetes/index.ts';
import { parseUnlessRejected } from '../../store/kubernetes/operations.ts';
import type { ControllerContext } from '../context.ts';
import { noteRebootRequired } from '../machine/reboot-required.ts';
import { keyOf } from '../queue.ts';
import { hookRefusal } from './order.ts';
import { type Successor, shouldYield } from './turns.ts';

/**
 * Runs the engine on one operation until it ends or the context's signal aborts.
 *
 * @returns whom it made way for, if that is why it stopped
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
  const engineStore: EngineStore = {
    ...store,
    async readOperation() {
      // An operation that was recreated under the same name has to wait for its own turn.
      const operation = await store.readOperation(name);
      if (operation?.metadata.uid !== uid) return undefined;
      // A patch that excludes or retires a node leaves its approval in the spec.
      const spec = withdrawnFromSpec(operation);
      return spec ? store.updateOperation(operation, { spec }) : operation;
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

  // The engine writes the status only when it changes, so a waiting operation from an earlier release is updated here.
  const inherited = resource.status && lacksHealthCondition(resource.status) && (await store.readOperation(name));
  if (inherited) await store.updateOperation(inherited, { status: inherited.status });

  let successor: Successor | undefined;
  await driveOperation(
    {
      ports: { clock, connections, store: engineStore, evacuation: allowedHooksOnly(context), afterMark },
      settings,
      signal,
      owner: await ownerOf(store),
      others: {
        listOperations: async () =>
          context.operations.ofCluster(store).filter(isLeakResponse).flatMap(parseUnlessRejected),
      },
      // The engine logs every reconcile. The reporter logs only changes.
      log: { ...log, info: () => undefined },
      async onLook(reconciled) {
        report(reconciled);
        await noteRebootRequired(context, store, reconciled);
        successor = await shouldYield(context, store, reconciled, clock.monotonic() - startedAt);
        // Another controller's finalizer may keep an abandoned operation in existence.
        return successor !== undefined || reconciled.operation.metadata.finalizers.length === 0;
      },
    },
    name,
  );
  return successor;
}

/** Checked on every call, because the spec can change after the operation has started. */
function allowedHooksOnly({ allowedHooks, env, signal }: ControllerContext): EvacuationHook {
  const hook = createEvacuationHook({ env, directory: tmpdir(), signal });
  return {
    ask: async (call) =>
      allowedHooks.includes(call.program) ? hook.ask(call) : { outcome: 'Refused', found: hookRefusal(allowedHooks) },
  };
}

/** Logs each change. Steps, blocks and the hand-off also become Events; the end is recorded on the cluster too. */
function progressReporter(
  { log, events, clusters }: ControllerContext,
  store: KubernetesStore,
  resource: OperationResource,
): (reconciled: Reconciled) => void {
  const { name } = resource.metadata;
  let last = '';
  let lastEvent = '';
  return ({ decision, operation }) => {
    const { reason, message } = decision;
    const { stage } = operation.status;
    const effect = decision.kind === 'act' ? decision.effect.kind : undefined;
    const cluster = clusters.get(store);
    if (cluster && (effect === 'complete' || effect === 'abandon')) {
      events.record(cluster, { type: 'Normal', reason, note: `operation ${name}: ${message}` });
    }
    const text = `${decision.kind} ${stage} ${message}`;
    if (saysTheSame(last, text)) return;
    last = text;
    log.info(decision.kind, { cluster: keyOf(store), operation: name, stage, reason, effect, message });
    const isWarning = decision.kind === 'blocked' || reason === 'CallFailed' || reason === 'PastPointOfNoReturn';
    if (!isWarning && effect === undefined && reason !== 'AwaitingCredentials') return;
    // Counters change with every batch of a long step, which is still one Event.
    const event = text.replaceAll(/(?<=\s)\d+/g, '');
    if (event !== lastEvent)
      events.record(resource, { type: isWarning ? 'Warning' : 'Normal', reason, note: `${stage}: ${message}` });
    lastEvent = event;
  };
}
