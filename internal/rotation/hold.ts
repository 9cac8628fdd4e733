import type { Reason } from '../../api/v1alpha1/index.ts';
import { isLeftBehind } from './ca/behind.ts';
import { type Context, controlPlanes, elapsedSince, isKnown } from './context.ts';
import { type Blocker, blockedBy, type Decision, PROVING_RECHECK_MS, RECHECK_MS, waitFor } from './decision.ts';

/** What passes by itself for a while after we changed something; anything else blocks at once. */
const PASSES: ReadonlySet<Reason> = new Set<Reason>([
  'MachineUnknown',
  'MachineUntrusted',
  'MachineListIncomplete',
  'KubernetesUnknown',
  'EtcdNotWhole',
  'TimeServerUnreachable',
  'EtcdPkiNotLoaded',
  'ApiServerNotReady',
  'NodeNotReady',
  'ControlPlanePodNotReady',
  'ProvingMachine',
  'RenewingTalosAccess',
  'SettlingAggregator',
  'PublishingRootCA',
  'PublishingRootCABundle',
  'KubeletCertificatePending',
  'ResettingAuthentication',
  'ProvingRefusal',
  'MeshDown',
]);

/**
 * Turns a blocker into a wait while the disturbance may be ours (a restart that
 * we caused is over within the grace time), and into a block after that.
 */
export function hold(context: Context, blocker: Blocker): Decision {
  return passesByItself(blocker) && sinceLastChange(context) < context.settings.graceMs
    ? waitFor(blocker, blocker.reason === 'ProvingMachine' ? PROVING_RECHECK_MS : RECHECK_MS)
    : blockedBy(withLeftBehind(context, blocker));
}

/** What is said of machines that answer and are not well. */
const MADE_UNWELL = new Set<Reason>(['ProvingMachine', 'EtcdNotWhole', 'ApiServerNotReady', 'NodeNotReady']);

/**
 * A control plane that was left behind can make others unwell: it leads an etcd that refuses them, or signs for their
 * kubelets by the old CA. The gates then keep us from telling it, and name the others alone.
 */
function withLeftBehind(context: Context, blocker: Blocker): Blocker {
  const left = controlPlanes(context)
    .filter(isKnown)
    .find((machine) => isLeftBehind(context, machine));
  if (left === undefined || !MADE_UNWELL.has(blocker.reason) || blocker.machines?.includes(left.name)) return blocker;
  const hint = `${left.name} is back on old CAs and may be the cause: copy the CAs from another control plane into its config and reboot it (etcd may be without quorum until it is back)`;
  return { ...blocker, message: `${blocker.message}; ${hint}` };
}

/** Whether this may pass without anybody doing something about it. */
export function passesByItself(blocker: Blocker): boolean {
  return PASSES.has(blocker.reason);
}

/** Milliseconds since we last changed something that disturbs a machine. */
export function sinceLastChange(context: Context): number {
  const { applied, etcdRestartedAt, etcdRebootEndedAt, stageStartedAt, apidRestarts = [] } = context.status;
  const retired = context.status.retiredNodes?.at(-1);
  const times = [
    ...applied.map((each) => each.appliedAt),
    etcdRestartedAt,
    etcdRebootEndedAt,
    stageStartedAt,
    apidRestarts.at(-1)?.requestedAt,
    retired?.replacedAt ?? retired?.retiredAt,
  ];
  return Math.min(...times.map((time) => elapsedSince(context, time)));
}
