import { targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { type RenderStage, talosHas } from '../../../pkg/machineconfig/index.ts';
import type { Blocker } from '../decision.ts';
import type { KeyContext } from './context.ts';
import type { Position } from './route.ts';
import { changesEncryption } from './targets.ts';
import { memberOf } from './versions.ts';

/** Which service-account key signs, and whether the other one is accepted. */
export type SignerStage = RenderStage | 'Before';

/** The stage of the service-account key at each step, if Talos can accept two keys. */
export const OVERLAP: Readonly<Record<Position, SignerStage>> = {
  Before: 'Before',
  Add: 'Accepting',
  Promote: 'Issuing',
  Remove: 'Dropping',
  PromoteFinalName: 'Dropping',
  RemoveTemporaryName: 'Dropping',
};

const SWAP: Readonly<Record<Position, SignerStage>> = { ...OVERLAP, Add: 'Before', Promote: 'Dropping' };

/**
 * A control plane whose Talos allows only one key of each kind. It is judged by the versions at the start of the
 * rotation, so that an upgrade does not change the steps.
 */
function singleKeyMember({ status, nodes }: KeyContext): { readonly name: string; readonly talos: string } | undefined {
  return (status.members ?? nodes.map(memberOf)).find(({ talos }) => !talosHas(talos, 'kubernetesDocuments'));
}

/** Whether the new service-account key replaces the old one at once, which invalidates every token. */
export function swapsSigner(context: KeyContext): boolean {
  return singleKeyMember(context) !== undefined;
}

/** Which service-account key signs, and whether the other is accepted, at this step of the rotation. */
export function signerStage(context: KeyContext, position: Position): SignerStage {
  if (position === 'Before' && context.record?.signerWasAccepted) return 'Accepting';
  return (swapsSigner(context) ? SWAP : OVERLAP)[position];
}

/**
 * Talos before 1.14 can only swap the service-account key without an overlap. That causes an outage, so Ichor allows it
 * only after a leak.
 */
export function talosSupportsKeys(context: KeyContext): Blocker | undefined {
  const old = singleKeyMember(context);
  const why = old && whyNoSwap(context);
  return old && why
    ? { reason: 'KeyOverlapUnsupported', message: `${old.name} runs Talos ${old.talos}; ${why}` }
    : undefined;
}

function whyNoSwap({ targets, observation: { operation, tokens } }: KeyContext): string | undefined {
  const upgrade = 'key rotation needs an upgrade to Talos 1.14 or later';
  if (changesEncryption(targets)) return upgrade;
  // With other targets, nodes would be drained and rebooted while no pod has a valid token.
  if (operation.spec.rotation?.compromised !== true || targetsOfOperation(operation).length > 1)
    return `${upgrade}. After a leak, ichor cluster rotate --only service-account --compromised replaces that key with an outage`;
  const controller = tokens?.known && tokens.value.holders.find(({ isIchor }) => isIchor);
  return controller
    ? `replacing the key at once would lock out Ichor's controller (${controller.owner}). Scale it to zero and rotate from a cluster directory`
    : undefined;
}
