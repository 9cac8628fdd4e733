import { anyTarget, type Context, elapsedSince, type KnownMachine } from './context.ts';
import type { Decision } from './decision.ts';
import { lastApply, unrendered } from './proof.ts';

/** Time for Talos to render the static pods. A kubelet that restarts sooner sees them only at its next poll. */
const RENDER_MS = 1_500;

/**
 * Restarts the kubelet once after a change that replaces kube-apiserver, unless Talos does so itself. A running kubelet
 * polls for static pods every 20 s and gives the old API server, which no longer listens, 30 s to exit. A new kubelet
 * does neither. The restart is best effort and stops no workload, so a lost or late call needs no quiescence.
 */
export function kubeletRestart(context: Context, machine: KnownMachine): Decision | undefined {
  const applied = lastApply(context, machine);
  if (applied?.apiServerInstance === undefined || applied.kubeletRestarted === true) return undefined;
  const changedCas = applied.configDigest === undefined;
  if (applied.kubeletStartedAt !== undefined || (changedCas && anyTarget(context, (ca) => ca.restartsKubelet)))
    return undefined;
  const { bootId, apiServers = [], kubelet } = machine.talos.value;
  if (applied.bootID !== bootId || !apiServers.includes(applied.apiServerInstance) || !kubelet.healthy)
    return undefined;
  if (elapsedSince(context, applied.appliedAt) < RENDER_MS) return undefined;
  if (unrendered(context, machine) !== undefined) return undefined;
  return {
    kind: 'act',
    effect: { kind: 'restart-kubelet', machine: machine.name },
    reason: 'RestartingKubelet',
    message: `${machine.name}: restarting the kubelet to start the new kube-apiserver sooner`,
    mark: {
      applied: context.status.applied.map((each) => (each === applied ? { ...each, kubeletRestarted: true } : each)),
    },
  };
}
