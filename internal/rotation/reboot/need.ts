import type { CaTarget, OperationStage } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import { configStageOf, type MachineObservation } from '../observation.ts';

/** Whether a node reboots for its CAs. With `unless-verified`, it reboots only if the evidence for them is missing. */
export type RebootNeed = 'none' | 'unless-verified' | 'certain';

/**
 * Whether a node must reboot to load the CAs of a stage (docs/adr/0001-two-rolls-for-the-etcd-ca.md). A secret that
 * Talos loads only at boot has its own reboot: see `Track.bootChange`.
 */
export function rebootNeed(
  { targets }: { readonly targets: readonly CaTarget[] },
  { role }: { readonly role: string },
  stage: OperationStage,
): RebootNeed {
  const config = configStageOf(stage);
  if (role !== 'controlplane' || config === 'Before' || !targets.includes('etcd')) return 'none';
  // Issuing changes only etcd's own certificates, which it loads at every handshake.
  return config === 'Issuing' ? 'unless-verified' : 'certain';
}

/** `rebootNeed` for an observed node. */
export function rebootNeedOf(
  context: Context,
  machine: MachineObservation,
  stage: OperationStage = context.stage,
): RebootNeed {
  return rebootNeed({ targets: context.targets.map(({ name }) => name) }, machine, stage);
}

/** Whether a rotation of these CAs may reboot control planes. */
export function mayReboot(cas: readonly { readonly name: CaTarget }[]): boolean {
  return rebootNeed({ targets: cas.map(({ name }) => name) }, { role: 'controlplane' }, 'Accepting') !== 'none';
}
