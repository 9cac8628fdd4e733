import { isCaTarget, JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import type { RotationPolicySpec, RunKind } from '../../../api/v1alpha1/resources/index.ts';
import type { ClusterContext } from '../../operations/cluster-view.ts';
import { draftOperation } from '../../operations/operations.ts';
import { specOf } from '../../operations/request.ts';
import { unacceptedLosses } from '../../operations/workloads/reboot-losses.ts';
import { ownTargets, type Yielded } from '../../policy/index.ts';
import { descriptorsOf } from '../../rotation/ca/targets/index.ts';
import { JOIN_DESCRIPTORS } from '../../rotation/join/targets.ts';
import { lossAdvice, lossMessage } from '../../rotation/reboot/losses.ts';
import { mayReboot as rebootsForCas } from '../../rotation/reboot/need.ts';
import type { LiveFacts } from './live.ts';

/** Whether this kind of rotation may reboot a node, on some version of Talos. */
export function mayReboot(spec: RotationPolicySpec, yielded: Yielded | undefined, kind: RunKind): boolean {
  const targets = ownTargets(spec, yielded, kind);
  return (
    rebootsForCas(descriptorsOf(targets.filter(isCaTarget))) ||
    JOIN_TARGETS.some((target) => targets.includes(target) && JOIN_DESCRIPTORS[target].delivery?.by === 'reboot')
  );
}

/** Asks of each kind of rotation what admission would ask of its operation. */
export async function readErasures(
  { view, clock }: ClusterContext,
  spec: RotationPolicySpec,
  yielded: Yielded | undefined,
  kinds: readonly RunKind[],
): Promise<LiveFacts> {
  const erasures: Partial<Record<RunKind, string>> = {};
  for (const kind of kinds) {
    const targets = ownTargets(spec, yielded, kind);
    const draft = { ...specOf({ command: 'rotate', targets }), ...(spec.reboots && { reboots: spec.reboots }) };
    const losses = await unacceptedLosses(view, await view.observe(draftOperation(draft, clock.now())));
    if (!losses.known) throw new Error(`cannot check what a reboot would erase: ${losses.message}`);
    if (losses.value.length > 0)
      erasures[kind] =
        `${targets.join(', ')} ${targets.length > 1 ? 'are' : 'is'} not rotated, because ${lossMessage(losses.value)}. ${lossAdvice(losses.value)}`;
  }
  return { erasures };
}
