import { TALOS_MACHINE } from '../../../api/v1alpha1/resources/index.ts';
import type { Reconciled } from '../../engine/index.ts';
import { type ObjectName, objectsOf } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';

/** On a TalosMachine: the boot in which etcd loaded a CA that was then abandoned. */
export const STALE_BOOT_ANNOTATION = 'ichor.maesh.dev/reboot-required';

/**
 * etcd reads its trusted CAs only at start, so reverting the config does not make a rebooted member forget the new CA.
 * The operation is about to disappear; the TalosMachine remembers instead.
 */
export async function noteRebootRequired(
  { client, machines }: ControllerContext,
  cluster: ObjectName,
  { decision, operation, observation }: Reconciled,
): Promise<void> {
  if (decision.kind !== 'act' || decision.effect.kind !== 'revert-config') return;
  const { machine: node } = decision.effect;
  const { stage, caRotation } = operation.status;
  const wasRebooted = stage !== 'Accepting' || [...caRotation.etcdRestarted, caRotation.etcdRebooting].includes(node);
  if (!caRotation.targets.includes('etcd') || !wasRebooted) return;
  const seen = observation.machines.find(({ name }) => name === node);
  const machine = machines.ofCluster(cluster).find(({ spec }) => spec.hostname === node);
  if (machine === undefined || seen?.role !== 'controlplane' || !seen.talos.known) return;
  const annotations = { [STALE_BOOT_ANNOTATION]: seen.talos.value.bootId };
  await objectsOf(client, TALOS_MACHINE, cluster.namespace).patch(machine.metadata.name, { metadata: { annotations } });
}
