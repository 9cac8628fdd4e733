import { type CaRotationStatus, isBeingAborted } from '../../api/v1alpha1/index.ts';
import { furthestConfig } from './ca/behind.ts';
import { askNodes, type Context, type KnownMachine, settledSince, waitedSince } from './context.ts';
import { type Blocker, type Decision, PROVING_RECHECK_MS, waitFor } from './decision.ts';
import { configStageOf, type MachineObservation } from './observation.ts';
import { anyRestartsApiServer } from './track.ts';

// After an apply or a reboot, a node counts as restarting until its kube-apiserver is ready in a new pod or boot, or
// until a deadline passes. Meanwhile, no control plane is updated or rolled back.

/** The state of a node before an apply. */
export type Applied = CaRotationStatus['applied'][number];

/** Waits while any node's restart is unfinished, other than those of the nodes in `except`. */
export function awaitRestarts(context: Context, except: readonly KnownMachine[] = []): Decision | undefined {
  const blocker = askNodes(context, (machine) =>
    except.includes(machine) ? undefined : openRestart(context, machine),
  );
  return blocker && waitFor(blocker, PROVING_RECHECK_MS);
}

function openRestart(context: Context, machine: KnownMachine): Blocker | undefined {
  const { status, settings } = context;
  const { name, talos } = machine;
  if (status.etcdRebooting === name && waitedSince(context, status.etcdRestartedAt) < settings.rebootRetryMs) {
    const why = talos.value.bootId === status.etcdRebootBootID ? 'its reboot has not started' : whyNotReady(machine);
    if (why !== undefined) return { reason: 'RebootingEtcd', message: `${name}: ${why}` };
  }
  const applied = status.applied.find((each) => each.machine === name);
  if (applied === undefined || !restartsApiServer(context, machine, applied) || !hasLanded(context, machine, applied))
    return undefined;
  if (settledSince(context, applied.appliedAt) >= settings.graceMs && !hasKubeletReturned(context, machine))
    return undefined;
  const why = whyNotRestarted(context, machine, applied);
  return why === undefined
    ? undefined
    : {
        reason: 'ProvingMachine',
        message: `${name}: ${why}`,
        machines: [name],
        subject: { component: 'kube-apiserver' },
      };
}

/**
 * Whether the node's kubelet has just started, during an abort. An abort also changes a node whose kubelet is dead. Its
 * old API server then keeps serving, and the restart begins only when the kubelet returns.
 */
function hasKubeletReturned({ observation: { now, operation }, settings }: Context, { talos }: KnownMachine): boolean {
  const { running, startedAt = 0 } = talos.value.kubelet;
  return running && Math.abs(now - startedAt) < settings.graceMs && isBeingAborted(operation);
}

/**
 * Whether a recorded apply reached the node; if it did not, no restart follows. An apply of CAs alone records no config
 * digest, so the stage of the node's config is compared instead.
 */
function hasLanded(context: Context, machine: KnownMachine, { configDigest, stage }: Applied): boolean {
  return configDigest === undefined
    ? configStageOf(stage) === furthestConfig(context, machine)
    : configDigest !== machine.talos.value.configDigest;
}

/** Whether this apply is expected to replace the node's kube-apiserver. False after a reboot, which has replaced it. */
function restartsApiServer(context: Context, { role, talos }: KnownMachine, applied: Applied): boolean {
  if (role === 'worker' || !anyRestartsApiServer(context)) return false;
  return applied.bootID === talos.value.bootId && (applied.apiServerInstance ?? applied.apiServerPod) !== undefined;
}

/** Why the node's kube-apiserver is not both ready and newer than the apply. */
export function whyNotRestarted(context: Context, machine: KnownMachine, applied?: Applied): string | undefined {
  if (applied === undefined || !restartsApiServer(context, machine, applied)) return whyNotReady(machine);
  const { apiServers = [] } = machine.talos.value;
  if (apiServers.length === 0) return 'its kube-apiserver is not running';
  if (!hasPreviousApiServer(machine, applied)) return whyNotReady(machine);
  const old = apiServers.find((id) => id === applied.apiServerInstance)?.slice(0, 12);
  // A stopped container that starts again in the previous pod is ready, but Talos is still about to replace it.
  if (old === undefined) return 'its kube-apiserver restarted in the previous pod; expected a new pod';
  return apiServers.length === 1
    ? `its kube-apiserver is still container ${old}; expected a new one`
    : `its previous kube-apiserver (container ${old}) is still running beside the new one`;
}

function whyNotReady(machine: MachineObservation): string | undefined {
  const found = machine.role === 'worker' ? undefined : readyzFailure(machine);
  return found === undefined ? undefined : `its kube-apiserver does not answer /readyz: ${found}`;
}

/** Whether the node's kube-apiserver is ready. */
export function isServing(machine: MachineObservation): boolean {
  return readyzFailure(machine) === undefined;
}

/** What the node's kube-apiserver answers in place of "ok". */
export function readyzFailure({ apiServer }: MachineObservation): string | undefined {
  if (apiServer?.known !== true) return apiServer?.message ?? 'not asked';
  return apiServer.value.ready ? undefined : apiServer.value.message;
}

/** Whether the node still has the kube-apiserver from before an apply: that container, or another one in its pod. */
export function hasPreviousApiServer({ talos }: KnownMachine, applied: Applied): boolean {
  const { apiServers = [], apiServerPods = [], bootId } = talos.value;
  const isPrevious = (id: string): boolean => id === applied.apiServerInstance || id === applied.apiServerPod;
  return applied.bootID === bootId && [...apiServers, ...apiServerPods].some(isPrevious);
}
