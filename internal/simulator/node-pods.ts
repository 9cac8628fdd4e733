import { projectCa } from './kubelet-volumes.ts';
import type { SimPod } from './workloads.ts';
import type { World } from './world.ts';

/** The default toleration of a pod for the `unreachable` taint. */
const TOLERATION_MS = 300_000;

/** Pods that were evicted from an unreachable Node. Only their kubelet can finish them. */
const stranded = new WeakSet<SimPod>();

/**
 * Gives each Node a DaemonSet pod, deletes the pods of a deleted Node, and evicts those of an unreachable one. The
 * kubelets update their pods' `ca.crt`.
 */
export function followNodes(world: World): void {
  const { workloads } = world.kubernetes;
  const now = world.clock.now();
  const withDaemon = new Set<string>();
  for (const pod of [...workloads.pods]) {
    if (pod.node === undefined) continue;
    projectCa(world, pod);
    const node = world.find(pod.node)?.node;
    if (node === undefined || (node.ready === 'True' && stranded.has(pod))) {
      workloads.pods.splice(workloads.pods.indexOf(pod), 1);
    } else if (pod.owner === 'DaemonSet') {
      withDaemon.add(pod.node);
    } else if (!pod.leaving && node.ready === 'Unknown' && now - node.readySince >= TOLERATION_MS) {
      pod.leaving = true;
      pod.leavingAt = now;
      stranded.add(pod);
    }
  }
  for (const pod of workloads.finished) if (!world.find(pod.node ?? '')?.node) workloads.finished.delete(pod);
  for (const { name, node, boot } of world.machines()) {
    if (node === undefined || withDaemon.has(name)) continue;
    const id = `kube-proxy-${name}-${boot}`;
    workloads.pods.push({
      namespace: 'kube-system',
      name: id,
      uid: `pod-${id}-${now}`,
      app: 'kube-proxy',
      owner: 'DaemonSet',
      node: name,
      template: workloads.daemonsRestartedAt,
      startedAt: now,
      leaving: false,
    });
  }
}
