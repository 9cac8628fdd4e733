import { TALOS_MACHINE } from '../../../api/v1alpha1/resources/index.ts';
import type { Reconciled } from '../../engine/index.ts';
import { updateHistory } from '../../store/cluster-history.ts';
import { type KubernetesStore, objectsOf } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';

/** On a TalosMachine: the boot in which etcd loaded a CA that was then abandoned. */
export const STALE_BOOT_ANNOTATION = 'ichor.maesh.dev/reboot-required';

const REMEMBERED_BOOTS = 64;

/**
 * etcd reads its trusted CAs only at start, so reverting the config does not make a rebooted member forget the new CA.
 * The operation is about to disappear; the cluster's history remembers instead, and the TalosMachine shows it.
 */
export async function noteRebootRequired(
  { client, machines }: ControllerContext,
  cluster: KubernetesStore,
  { decision, operation, observation }: Reconciled,
): Promise<void> {
  if (decision.kind !== 'act' || decision.effect.kind !== 'revert-config') return;
  const { machine: node } = decision.effect;
  const { stage, caRotation } = operation.status;
  const wasRebooted = stage !== 'Accepting' || [...caRotation.etcdRestarted, caRotation.etcdRebooting].includes(node);
  if (!caRotation.targets.includes('etcd') || !wasRebooted) return;
  const seen = observation.machines.find(({ name }) => name === node);
  if (seen?.role !== 'controlplane' || !seen.talos.known) return;
  const { bootId } = seen.talos.value;
  await updateHistory(cluster, ({ staleBoots }) => ({
    staleBoots: [...new Set([bootId, ...staleBoots])].slice(0, REMEMBERED_BOOTS),
  }));
  const machine = machines.ofCluster(cluster).find(({ spec }) => spec.hostname === node);
  if (machine === undefined) return;
  const annotations = { [STALE_BOOT_ANNOTATION]: bootId };
  await objectsOf(client, TALOS_MACHINE, cluster.namespace).patch(machine.metadata.name, { metadata: { annotations } });
}
