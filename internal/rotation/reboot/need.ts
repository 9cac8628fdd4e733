import type { OperationSpec, OperationStage } from '../../../api/v1alpha1/index.ts';
import type { TargetDescriptor } from '../ca/targets/descriptor.ts';
import type { Context } from '../context.ts';
import { configStageOf, type MachineObservation } from '../observation.ts';

/** Whether a node reboots for its CAs. With `unless-verified`, it reboots only if the evidence for them is missing. */
export type RebootNeed = 'none' | 'unless-verified' | 'certain';

/**
 * Whether a node must reboot to load the CAs of a stage (docs/adr/0001-two-rolls-for-the-etcd-ca.md). A secret that
 * Talos loads only at boot has its own reboot: see `Track.bootChange`.
 */
export function rebootNeed(
  { cas, reboots }: { readonly cas: readonly TargetDescriptor[] } & Pick<OperationSpec, 'reboots'>,
  { role, restartsEtcd = false }: { readonly role: string; readonly restartsEtcd?: boolean },
  stage: OperationStage,
): RebootNeed {
  const config = configStageOf(stage);
  if (role !== 'controlplane' || config === 'Before' || !cas.some(({ readAtStart }) => readAtStart)) return 'none';
  // Issuing changes only etcd's own certificates, which it loads at every handshake.
  return config === 'Issuing' || (reboots === 'Needed' && restartsEtcd) ? 'unless-verified' : 'certain';
}

/** `rebootNeed` for an observed node. */
export function rebootNeedOf(
  context: Context,
  machine: MachineObservation,
  stage: OperationStage = context.stage,
): RebootNeed {
  const { targets, observation, status } = context;
  // A spared node stays spared while it cannot be read.
  const wasSpared = status.applied.some((each) => each.machine === machine.name && each.spared);
  return rebootNeed(
    { cas: targets, reboots: observation.operation.spec.reboots },
    { role: machine.role, restartsEtcd: wasSpared || reportsEtcdCas(machine) },
    stage,
  );
}

/** Whether the node's Talos reports fingerprints of the etcd CAs, as a release does that restarts etcd for them. */
export function reportsEtcdCas({ talos }: MachineObservation): boolean {
  return talos.known && talos.value.etcdRestart?.restartsApiServer === true;
}

/** Whether a rotation of these CAs may reboot control planes. */
export function mayReboot(cas: readonly TargetDescriptor[]): boolean {
  return rebootNeed({ cas }, { role: 'controlplane' }, 'Accepting') !== 'none';
}
