import type { Target } from '../../../api/v1alpha1/index.ts';
import type { RotationPolicySpec, RunKind } from '../../../api/v1alpha1/resources/index.ts';
import type { ClusterContext } from '../../operations/cluster-view.ts';
import { draftOperation } from '../../operations/operations.ts';
import { specOf } from '../../operations/request.ts';
import { unacceptedLosses } from '../../operations/workloads/reboot-losses.ts';
import { ownTargets, type Yielded } from '../../policy/index.ts';
import { lossAdvice, lossMessage } from '../../rotation/reboot/losses.ts';
import type { LiveFacts } from './live.ts';

/** The secrets whose rotation reboots nodes, on some version of Talos. */
const REBOOTING: readonly Target[] = ['etcd', 'talos-token'];

/** Whether this kind of rotation may reboot a node. */
export function mayReboot(spec: RotationPolicySpec, yielded: Yielded | undefined, kind: RunKind): boolean {
  return ownTargets(spec, yielded, kind).some((target) => REBOOTING.includes(target));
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
