import type { OperationStage } from '../../../api/v1alpha1/index.ts';
import type { TargetDescriptor } from '../ca/targets/descriptor.ts';
import type { Context } from '../context.ts';
import { configStageOf, type MachineObservation } from '../observation.ts';

/** Whether a node reboots for its CAs. With `unless-verified`, it reboots only if the evidence for them is missing. */
export type RebootNeed = 'none' | 'unless-verified' | 'certain';

/**
 * Why no evidence can spare a control plane its reboots.
 * - `version`: its Talos does not restart etcd.
 * - `always`: the operation asks for them.
 * - `talos-access`: its ServiceAccount controller would keep an etcd client of the old CA.
 * - `closed-port`: this host cannot probe its etcd.
 * - `planned`: one of these held at the start.
 */
export type Certainty = 'version' | 'always' | 'talos-access' | 'closed-port' | 'planned';

type Seen = Pick<Context, 'observation' | 'targets' | 'status'>;

/** Whether a node of this role may have to reboot in a stage (docs/adr/0001-two-rolls-for-the-etcd-ca.md). */
export function mayRebootIn(cas: readonly TargetDescriptor[], role: string, stage: OperationStage): boolean {
  return role === 'controlplane' && configStageOf(stage) !== 'Before' && mayReboot(cas);
}

/**
 * Whether a node must reboot to load the CAs of a stage. A secret that Talos loads only at boot has its own reboot: see
 * `Track.bootChange`.
 */
export function rebootNeedOf(
  context: Context,
  machine: MachineObservation,
  stage: OperationStage = context.stage,
): RebootNeed {
  if (!mayRebootIn(context.targets, machine.role, stage)) return 'none';
  // Issuing changes only etcd's own certificates, which it loads at every handshake.
  return configStageOf(stage) === 'Issuing' || certaintyOf(context, machine) === undefined
    ? 'unless-verified'
    : 'certain';
}

/** Why a control plane is certain to reboot for a new etcd CA, if it is. */
export function certaintyOf(
  { observation, targets, status }: Seen,
  machine: MachineObservation,
): Certainty | undefined {
  const { name, talos } = machine;
  // A spared node stays spared while it cannot be read.
  const wasSpared = status.applied.some((each) => each.machine === name && each.spared);
  if (!wasSpared && !reportsEtcdCas(machine)) return 'version';
  if (observation.operation.spec.reboots === 'Always') return 'always';
  if (talos.known && talos.value.podsHaveTalosAccess && !targets.some((each) => each.restartsServiceAccountController))
    return 'talos-access';
  if (machine.isEtcdClosed) return 'closed-port';
  return status.certainReboots?.includes(name) ? 'planned' : undefined;
}

/** Whether the node's Talos reports fingerprints of the etcd CAs, as a release does that restarts etcd for them. */
export function reportsEtcdCas({ talos }: MachineObservation): boolean {
  return talos.known && talos.value.etcdRestart?.restartsApiServer === true;
}

/** Whether a rotation of these CAs may reboot control planes. */
export function mayReboot(cas: readonly TargetDescriptor[]): boolean {
  return cas.some(({ readAtStart }) => readAtStart);
}
