import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** The pods of kube-apiserver, kube-controller-manager and kube-scheduler are Ready. */
export function controlPlanePodsReady(context: Context): Blocker | undefined {
  const reading = context.observation.kubernetes.unreadyControlPlanePods;
  if (reading === undefined) return { reason: 'KubernetesUnknown', message: 'control plane pods: not read' };
  if (!reading.known) return { reason: 'KubernetesUnknown', message: `control plane pods: ${reading.message}` };
  const message = `not Ready: ${reading.value.join(', ')}; expected every control plane pod Ready`;
  return reading.value.length === 0 ? undefined : { reason: 'ControlPlanePodNotReady', message };
}
