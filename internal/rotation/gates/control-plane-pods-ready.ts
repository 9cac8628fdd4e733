import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** The pods of kube-apiserver, kube-controller-manager and kube-scheduler are Ready. */
export function controlPlanePodsReady(context: Context): Blocker | undefined {
  const reading = context.observation.kubernetes.unreadyControlPlanePods;
  if (reading === undefined) return { reason: 'KubernetesUnknown', message: 'control plane pods: not read' };
  if (!reading.known) return { reason: 'KubernetesUnknown', message: `control plane pods: ${reading.message}` };
  const message = `not Ready: ${reading.value.join(', ')}; expected every control plane pod Ready`;
  if (reading.value.length === 0) return undefined;
  // A static pod is named after its component and its node.
  const hosts = reading.value.map((pod) => pod.replace(/^kube-(apiserver|controller-manager|scheduler)-/, ''));
  const node = context.observation.machines.find(({ name }) => hosts.includes(name))?.name;
  return { reason: 'ControlPlanePodNotReady', message, ...(node && { subject: { node } }) };
}
