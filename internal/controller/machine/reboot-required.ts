import { TALOS_MACHINE } from '../../../api/v1alpha1/resources/index.ts';
import type { Reconciled } from '../../engine/index.ts';
import { updateHistory } from '../../store/cluster-history.ts';
import { type KubernetesStore, objectsOf } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';

/** The TalosMachine annotation with the ID of the boot in which etcd loaded the CA of an aborted rotation. */
export const STALE_BOOT_ANNOTATION = 'ichor.maesh.dev/reboot-required';

const REMEMBERED_BOOTS = 64;

/**
 * Records which nodes need a reboot after an abort. etcd reads its trusted CAs only at start, so a member that was
 * rebooted still trusts the new CA after its config is reverted. The operation is about to be deleted, so this is
 * stored in the cluster's history and shown on the TalosMachine.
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
