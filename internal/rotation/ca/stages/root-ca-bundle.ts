import { isAtLeast, type TalosOperation } from '../../../../api/v1alpha1/index.ts';
import { splitOwner } from '../../../../pkg/kube/workloads/owner-name.ts';
import { type Context, DEFAULT_SETTINGS, elapsedSince, type Settings, settledSince, timestamp } from '../../context.ts';
import { act, countDown, type Decision, updateStatus, waitFor } from '../../decision.ts';
import { hold, unreadable } from '../../hold.ts';
import { someNames } from '../../names.ts';
import type { KubernetesObservation, RootCaBundleReading } from '../../observation.ts';
import { CALL_DEADLINE_MS } from '../../quiescence.ts';
import { isUrgent } from '../../workloads/restart.ts';
import { isUnaffected } from '../../workloads/verdict.ts';

/**
 * The least time between two writes of the root CA bundle. kube-controller-manager reverts each write until the API
 * servers enforce the new admission policy.
 */
const REPUBLISH_MS = 2_000;

/** The least time between two writes of the root CA bundle to new namespaces while nodes are being changed. */
const CATCH_UP_MS = 20_000;

/** A kubelet syncs each pod's volumes once a minute, with up to 50% jitter. */
const KUBELET_SYNC_MS = 90_000;

/** How long kubelets get to update `ca.crt` in running pods. A rehearsal shortens it with the other settle times. */
export function projectionMs(settings: Settings): number {
  return Math.min(KUBELET_SYNC_MS, settings.aggregatorSettleMs);
}

/** client-go 1.36 and newer rereads `ca.crt` this often. */
const CLIENT_RELOAD_MS = 300_000;

/** How long a pod that is not restarted gets to reread `ca.crt`, from the publication. A leak cannot wait for that. */
export function rereadMs(operation: TalosOperation, { aggregatorSettleMs }: Settings): number {
  if (isUrgent(operation)) return 0;
  const isRehearsal = aggregatorSettleMs < DEFAULT_SETTINGS.aggregatorSettleMs;
  return isRehearsal ? aggregatorSettleMs : KUBELET_SYNC_MS + CLIENT_RELOAD_MS;
}

/** The root CA bundle, if this rotation uses one. A rotation that reached Issuing without it never uses it. */
export function bundleInUse({
  operation,
  kubernetes,
}: {
  readonly operation: TalosOperation;
  readonly kubernetes: KubernetesObservation;
}): RootCaBundleReading | undefined {
  const reading = kubernetes.rootCaBundle;
  if (operation.spec.rootCaBundle === 'Skip' || !reading?.known || reading.value.policy === 'unsupported')
    return undefined;
  const isOver = reading.value.marked.length === 0 || releasedAt(operation) !== undefined;
  return isAtLeast(operation.status.stage, 'Issuing') && isOver ? undefined : reading.value;
}

/** After a leak, when Ichor handed `kube-root-ca.crt` back to the controller manager. */
function releasedAt({ spec, status }: TalosOperation): string | undefined {
  const { state, changedAt } = status.caRotation.rootCaBundle ?? {};
  return spec.rotation?.compromised && (state === 'Removing' || state === 'Removed') ? changedAt : undefined;
}

/**
 * The time from which new pods get the new Kubernetes CA, and after a leak no longer the old one, in namespaces without
 * the root CA bundle.
 */
export function rootCaFinalAt(operation: TalosOperation): string | undefined {
  const published = operation.status.conditions.find(
    (each) => each.type === 'RootCaPublished' && each.status === 'True',
  );
  const at = published?.lastTransitionTime;
  const { goneAt, finalAt } = operation.status.caRotation.rootCaWithdrawal ?? {};
  return [at, goneAt, finalAt ?? (at && releasedAt(operation))]
    .filter((each) => each !== undefined)
    .toSorted((a, b) => Date.parse(a) - Date.parse(b))
    .at(-1);
}

/**
 * Keeps both Kubernetes CAs in every `kube-root-ca.crt`, so that pods trust the new CA before an API server uses it. Once
 * a leaked CA is withdrawn, it keeps that one out.
 */
export function rootCaBundled(context: Context): Decision | undefined {
  const bundle = bundleInUse(context.observation);
  if (bundle === undefined) return rootCaBundleRemoved(context);
  const { policy, missing } = bundle;
  const status = context.status.rootCaBundle;
  if (policy === 'present' && missing.length === 0 && status?.state === 'Published') return undefined;
  const reason = 'PublishingRootCABundle';
  const where = missing.length === 0 ? 'every namespace' : someNames(missing);
  const what = context.status.rootCaWithdrawal?.startedAt
    ? 'taking the leaked CA out of'
    : 'writing both Kubernetes CAs to';
  const message = `${what} kube-root-ca.crt in ${where}`;
  if (Math.abs(elapsedSince(context, status?.changedAt)) < REPUBLISH_MS) return hold(context, { reason, message });
  return act({ kind: 'publish-root-ca-bundle' }, reason, message, {
    mark: {
      rootCaBundle: {
        ...status,
        ...(status?.state === 'Publishing' && { interruptedAt: status.changedAt }),
        state: 'Publishing',
        changedAt: timestamp(context),
      },
    },
  });
}

/**
 * Runs `rootCaBundled` before the stage's other work. Writes to new namespaces are rate-limited, so that they cannot
 * starve that work.
 */
export function rootCaBundledEarly(context: Context): Decision | undefined {
  const bundle = bundleInUse(context.observation);
  const isCatchingUp = bundle !== undefined && bundle.missing.length < bundle.since.size;
  if (isCatchingUp && elapsedSince(context, context.status.rootCaBundle?.changedAt) < CATCH_UP_MS) return undefined;
  return rootCaBundled(context);
}

/**
 * Waits until kubelets have had time to write the bundle into the pods that stay, and those that may use the API to
 * reread it. A pod that started after the bundle has it already.
 */
export function rootCaProjected(context: Context): Decision | undefined {
  const bundle = bundleInUse(context.observation);
  const status = context.status.rootCaBundle;
  if (bundle === undefined || status === undefined) return undefined;
  const { settings, observation } = context;
  const { stalePods } = observation.kubernetes;
  if (stalePods?.known && stalePods.value.every(({ pods }) => pods === 0)) return undefined;
  // Each namespace's timestamp is taken before its ConfigMap is written, and that write may be slow. So also use
  // `changedAt`, which is taken after all the writes.
  const latest = [...bundle.since.values()].reduce((a, b) => Math.max(a, b), Date.parse(status.changedAt));
  const stayingSince = bundledForStayingPods(context, bundle, latest);
  const waits = [
    { ms: projectionMs(settings), since: latest },
    ...(stayingSince === undefined ? [] : [{ ms: rereadMs(observation.operation, settings), since: stayingSince }]),
  ];
  const leftAfter = (waitedMs: number): number =>
    Math.max(...waits.map(({ ms, since }) => ms - Math.max(observation.now - since, waitedMs)));
  if (leftAfter(0) <= 0) return undefined;
  const waitMs = Math.max(...waits.map(({ ms }) => ms));
  const reason = 'ProjectingRootCABundle';
  const message =
    waitMs > projectionMs(settings)
      ? 'waiting for the pods that were not restarted to reread ca.crt'
      : 'waiting for kubelets to update ca.crt in running pods';
  // The wait is bounded, or a cluster that keeps creating namespaces would never reach Issuing.
  const waitedMs = settledSince(context, status.projectingSince);
  if (waitedMs > waitMs + settings.graceMs) {
    const mark = { rootCaBundle: { ...status, projectingSince: timestamp(context) } };
    return updateStatus(reason, message, mark);
  }
  const leftMs = leftAfter(waitedMs);
  if (leftMs <= 0) return undefined;
  return countDown({ reason, message: `${message}: ${Math.ceil(leftMs / 1000)} s left` }, leftMs);
}

/** When the bundle reached the last namespace with a pod that may use the API and was not restarted, if there is one. */
function bundledForStayingPods(
  { observation }: Context,
  { since }: RootCaBundleReading,
  latest: number,
): number | undefined {
  const { stalePods } = observation.kubernetes;
  if (!stalePods?.known) return latest;
  const times = stalePods.value
    .filter((each) => each.pods > 0 && !isUnaffected(each))
    .map(({ owner }) => since.get(splitOwner(owner).namespace) ?? latest);
  return times.length === 0 ? undefined : times.reduce((a, b) => Math.max(a, b));
}

/** Restores `kube-root-ca.crt` and deletes the policy, including what an earlier operation left behind. */
export function rootCaBundleRemoved(context: Context): Decision | undefined {
  const reading = context.observation.kubernetes.rootCaBundle;
  if (reading === undefined) return undefined;
  if (!reading.known) return unreadable(context, 'kube-root-ca.crt', reading);
  const { policy, marked } = reading.value;
  const status = context.status.rootCaBundle;
  if ((policy === 'absent' || policy === 'unsupported') && marked.length === 0 && !mayHoldBundle(context))
    return undefined;
  const reason = 'RemovingRootCABundle';
  const quietMs = CALL_DEADLINE_MS + context.settings.quiescenceMarginMs;
  const interruptedAt = status?.state === 'Publishing' ? status.changedAt : status?.interruptedAt;
  if (interruptedAt !== undefined && settledSince(context, interruptedAt) < quietMs) {
    return waitFor({
      reason,
      message: 'waiting until an interrupted write of the root CA bundle can no longer take effect',
    });
  }
  const changedAt = timestamp(context);
  const message = 'restoring kube-root-ca.crt and deleting its admission policy';
  return act({ kind: 'remove-root-ca-bundle' }, reason, message, {
    mark: { rootCaBundle: { state: 'Removing', changedAt } },
    after: { rootCaBundle: { state: 'Removed', changedAt } },
  });
}

/** Whether the status says that the bundle or its policy may be in the cluster. */
export function mayHoldBundle({ status }: Context): boolean {
  return status.rootCaBundle !== undefined && status.rootCaBundle.state !== 'Removed';
}
