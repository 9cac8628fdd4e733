import { anyTarget, type Context, elapsedSince, type KnownMachine } from './context.ts';
import type { Decision } from './decision.ts';
import { act } from './decision.ts';
import { appliedTo, lastApply, unrendered } from './proof.ts';
import { type Applied, hasPreviousApiServer } from './restart.ts';
import { hasLongShutdownDelay } from './stop-first.ts';

/** Time for Talos to render the static pods. A kubelet that restarts sooner sees them only at its next poll. */
const RENDER_MS = 1_500;

/**
 * Restarts the kubelet once after a change that replaces kube-apiserver, unless Talos does so itself. A running kubelet
 * polls for static pods every 20 s and gives the old API server, which no longer listens, 30 s to exit. A new kubelet
 * does neither. The restart is best effort and stops no workload, so Ichor does not wait for a lost or late call to
 * expire.
 */
export function kubeletRestart(context: Context, machine: KnownMachine): Decision | undefined {
  const applied = lastApply(context, machine);
  if (applied === undefined || applied.kubeletRestarted === true) return undefined;
  const changedCas = applied.configDigest === undefined;
  if (applied.kubeletStartedAt !== undefined || (changedCas && anyTarget(context, (ca) => ca.restartsKubelet)))
    return undefined;
  if (!hasPreviousApiServer(machine, applied) || !machine.talos.value.kubelet.healthy) return undefined;
  if (hasLongShutdownDelay(machine)) return undefined;
  if (elapsedSince(context, applied.appliedAt) < RENDER_MS) return undefined;
  if (unrendered(context, machine) !== undefined) return undefined;
  return restart(context, applied);
}

/** A kubelet that starts this soon after etcd finds no static pods: Talos renders them only once etcd is healthy. */
const ETCD_START_MS = 3_000;

/** Restarts the kubelet after a reboot, when it would otherwise start kube-apiserver only at its next poll. */
export function kubeletRestartAfterBoot(context: Context, machine: KnownMachine): Decision | undefined {
  if (context.observation.operation.spec.paused) return undefined;
  const applied = appliedTo(context, machine);
  const { apiServers, kubelet, etcdService } = machine.talos.value;
  if (applied === undefined || applied.kubeletRestarted === true || apiServers?.length !== 0) return undefined;
  if (!kubelet.healthy || etcdService?.healthy !== true) return undefined;
  if (kubelet.startedAt === undefined || etcdService.startedAt === undefined) return undefined;
  return kubelet.startedAt < etcdService.startedAt + ETCD_START_MS ? restart(context, applied) : undefined;
}

/** The decision to restart a node's kubelet, once for this apply. */
export function restartKubelet({ status }: Context, machine: string, applied: Applied, message: string): Decision {
  const mark = {
    applied: status.applied.map((each) => (each === applied ? { ...each, kubeletRestarted: true } : each)),
  };
  return act({ kind: 'restart-kubelet', machine }, 'RestartingKubelet', message, { mark });
}

function restart(context: Context, applied: Applied): Decision {
  const message = `${applied.machine}: restarting the kubelet to start the new kube-apiserver sooner`;
  return restartKubelet(context, applied.machine, applied, message);
}
