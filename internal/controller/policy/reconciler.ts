import { isDeepStrictEqual } from 'node:util';
import { withUnknownFields } from '../../../api/v1alpha1/index.ts';
import {
  type Resource,
  ROTATION_POLICY,
  type RotationPolicy,
  type RotationPolicyStatus,
} from '../../../api/v1alpha1/resources/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import type { ObservedCluster, PolicyAction, PolicyDecision } from '../../policy/index.ts';
import { StaleOperationError } from '../../store/index.ts';
import { objectsOf, openKubernetesStore } from '../../store/kubernetes/index.ts';
import type { ControllerContext, Reconciler } from '../context.ts';
import { startInformer } from '../informer.ts';
import { keyOf } from '../queue.ts';
import { act, removeKeyDocuments } from './act.ts';
import type { PolicyContext } from './context.ts';
import { adoptLeaks, publishReport } from './exchange.ts';
import { exportIfStale, SecondExportError } from './export.ts';
import { registerPolicyMetrics } from './metrics.ts';
import { exportFacts, type ObservedPolicy, observePolicy } from './observe.ts';
import { type AskedReadings, decideOnRecentReadings } from './recent-readings.ts';

/** Changes within this time trigger a single reconcile, because in a large fleet many objects change every second. */
const DEBOUNCE_MS = 500;
/** How often a policy's Secrets, seed bundles, pair roles and timers are polled while a cluster is not UpToDate. */
const BUSY_POLL_MS = 5_000;
const IDLE_POLL_MS = 15_000;

/**
 * Turns RotationPolicies into TalosOperations. It runs on every replica without a Lease: each rotation begins with a
 * status update that only one replica can win, and all replicas compute the same name for its TalosOperation.
 */
export function policyReconciler(shared: ControllerContext): Reconciler {
  const policies = startInformer<RotationPolicy>(ROTATION_POLICY, shared);
  const context: PolicyContext = {
    ...shared,
    policies,
    parsed: new WeakMap(),
    answers: new WeakMap(),
    compared: new Map(),
    exportFailures: new Map(),
    exported: new WeakMap(),
  };
  const failures = new Map<string, string>();
  const readings = new Map<string, AskedReadings>();
  registerPolicyMetrics(context.registry, () => policies.list());
  return {
    name: 'policy',
    concurrency: 4,
    watch(enqueue) {
      const inNamespace = (changed: Resource): void => {
        for (const { metadata } of policies.list())
          if (metadata.namespace === changed.metadata.namespace) enqueue(metadata);
      };
      policies.onChange(({ metadata }) => enqueue(metadata));
      context.clusters.onChange(inNamespace);
      context.operations.onChange(inNamespace);
    },
    async reconcile(name) {
      await policies.synced;
      await context.clock.sleep(DEBOUNCE_MS, context.signal);
      const policy = await objectsOf<RotationPolicy>(context.client, ROTATION_POLICY, name.namespace).get(name.name);
      if (policy === undefined || policy.metadata.deletionTimestamp !== undefined) {
        failures.delete(keyOf(name));
        readings.delete(keyOf(name));
        return undefined;
      }
      const observed = { ...(await observePolicy(context, policy)), failure: failures.get(keyOf(name)) };
      const decision = await decideOnRecentReadings(context, observed, readings.getOrInsert(keyOf(name), new Map()));
      // A reading changes its TalosCluster, which queues the policy sooner.
      if ('waitMs' in decision) return decision.waitMs;
      await storeStatus(context, policy, decision);
      const failure = await carryOut(context, observed, decision);
      if (failure === undefined) failures.delete(keyOf(name));
      else failures.set(keyOf(name), failure);
      if (failure === undefined && decision.actions.length > 0) return DEBOUNCE_MS;
      return decision.status.clusters.every(({ state }) => state === 'UpToDate') ? IDLE_POLL_MS : BUSY_POLL_MS;
    },
  };
}

/** Writes even an unchanged status before an action, because the write fails if the spec has changed meanwhile. */
async function storeStatus(
  context: PolicyContext,
  policy: RotationPolicy,
  { status, actions }: PolicyDecision,
): Promise<void> {
  const { namespace } = policy.metadata;
  const next = withUnknownFields(ROTATION_POLICY.status, policy.status, JSON.parse(JSON.stringify(status)));
  if (actions.length === 0 && isDeepStrictEqual(next, policy.status)) return;
  for (const { name, current } of policy.status?.clusters ?? []) {
    const after = status.clusters.find((each) => each.name === name);
    if (current === undefined || after === undefined || after.current?.operation === current.operation) continue;
    await removeKeyDocuments(openKubernetesStore(context.management, { namespace, name }), current.operation).catch(
      (error: unknown) =>
        context.log.warn('cannot remove the key document of a finished run', {
          operation: current.operation,
          error: String(error),
        }),
    );
  }
  await objectsOf(context.client, ROTATION_POLICY, namespace).replaceStatus(policy, status);
  const ready = readyOf(status);
  if (ready?.status === 'False' && ready.reason !== readyOf(policy.status)?.reason) {
    context.events.record(policy, { type: 'Warning', reason: ready.reason, note: ready.message });
  }
}

function readyOf(status: RotationPolicyStatus | undefined): RotationPolicyStatus['conditions'][number] | undefined {
  return status?.conditions.find(({ type }) => type === 'Ready');
}

/** Carries out a policy's actions, and returns the first error. A failure on one cluster does not stop the others. */
async function carryOut(
  context: PolicyContext,
  observed: ObservedPolicy,
  { status, actions }: PolicyDecision,
): Promise<string | undefined> {
  if (readyOf(status)?.reason === 'InvalidPolicy') return undefined;
  const steps = [
    ...status.clusters.map((cluster) => () => publishReport(context, observed, cluster)),
    ...observed.clusters.map((cluster) => () => adoptLeaks(context, observed, cluster)),
    ...observed.clusters.map((cluster) => () => exportNoting(context, observed.policy, cluster)),
    ...actions.map((action) => async () => {
      if (!(await lacksExport(context, observed.policy, action))) await act(context, observed, action);
    }),
  ];
  let failure: string | undefined;
  for (const step of steps) {
    await step().catch((error: Error) => {
      if (!isRace(error)) failure ??= error.message;
    });
  }
  return failure;
}

function isRace(error: unknown): boolean {
  return error instanceof StaleOperationError || isKubeError(error, 'conflict', 'already-exists');
}

/** Exports a cluster, and remembers a failure for every policy that relies on that export. */
async function exportNoting(context: PolicyContext, policy: RotationPolicy, cluster: ObservedCluster): Promise<void> {
  if (policy.spec.export === undefined) return;
  const key = keyOf({ namespace: policy.metadata.namespace, name: cluster.name });
  try {
    await exportIfStale(context, policy, cluster);
    context.exportFailures.delete(key);
  } catch (error) {
    if (!isRace(error) && !(error instanceof SecondExportError)) context.exportFailures.set(key, messageOf(error));
    throw error;
  }
}

/** Whether the action would start a rotation that needs an export which has failed since the policy was observed. */
async function lacksExport(context: PolicyContext, policy: RotationPolicy, action: PolicyAction): Promise<boolean> {
  if (action.kind !== 'create' || action.target.run.kind !== 'etcdEncryption') return false;
  const cluster = context.clusters.get({ namespace: policy.metadata.namespace, name: action.cluster });
  return cluster !== undefined && (await exportFacts(context, policy, cluster)).exportProblem !== undefined;
}
