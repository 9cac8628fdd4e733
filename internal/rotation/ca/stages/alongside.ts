import { type Context, controlPlanes, firstOf, isKnown, type Step } from '../../context.ts';
import type { Decision } from '../../decision.ts';
import { BEFORE_CHANGE } from '../../gates/index.ts';
import { unproved } from '../../proof.ts';
import { mayReboot } from '../../reboot/need.ts';
import { isBehind } from '../behind.ts';

/**
 * Starts some end-of-stage steps early, so that their waits overlap with the rest of the stage. It acts only in a
 * healthy cluster, and never waits. The same steps run again, with their waits, before the stage ends.
 */
export function alongside(context: Context): Decision | undefined {
  for (const target of context.targets.filter((each) => !issuesWithStray(context, each))) {
    for (const step of target.alongside?.[context.stage] ?? []) {
      const decision = step(context);
      if (decision === undefined) continue;
      // If this step has to wait, skip the target's later steps, which depend on it.
      if (decision.kind !== 'act') break;
      // The owner's list changes nothing in the cluster, and must stay current while a node is down.
      if (decision.reason === 'WorkloadsListed') return decision;
      return firstOf(BEFORE_CHANGE, context) === undefined ? decision : undefined;
    }
  }
  return undefined;
}

/**
 * Whether a control plane still issues with a CA from a rotation whose record was lost. While one does, pods need the
 * root CA bundle that the lost rotation published.
 */
function issuesWithStray(context: Context, target: Context['targets'][number]): boolean {
  const { strays } = context.observation.store;
  return controlPlanes(context)
    .filter(isKnown)
    .some(({ talos }) => strays?.includes(target.issuing(talos.value.pki) ?? ''));
}

/** Runs `step` only when every control plane is verified at this stage and none is being prepared for a reboot. */
export function afterControlPlanes(step: Step): Step {
  return (context) => {
    if (context.status.etcdDraining !== undefined || context.status.evacuation !== undefined) return undefined;
    const isVerified = controlPlanes(context).every(
      (machine) => isKnown(machine) && !isBehind(context, machine) && unproved(context, machine) === undefined,
    );
    return isVerified ? step(context) : undefined;
  };
}

/** Like `afterControlPlanes`, in rotations that have reboots to overlap with. */
export function duringReboots(step: Step): Step {
  return afterControlPlanes((context) => (mayReboot(context.targets) ? step(context) : undefined));
}
