import { type Context, isKnown, timestamp } from '../context.ts';
import type { Decision, StatusPatch } from '../decision.ts';
import { adoption } from '../quiescence.ts';
import { LEGACY_OWNER, repairOf } from './model.ts';

/**
 * If an earlier release left its progress in the repair record, waits until the last call of that repair
 * can no longer take effect.
 */
export function awaitLegacyCalls(context: Context): Decision | undefined {
  return repairOf(context).record.legacy && adoption(context, LEGACY_OWNER);
}

/**
 * Converts an earlier release's repair progress to a status, so that the rollout verifies its applies and finishes its
 * reboot.
 */
export function legacyStatus(context: Context): StatusPatch {
  const { sent = {}, reboot } = repairOf(context).record.legacy ?? {};
  const now = timestamp(context);
  const applied = context.observation.machines
    .filter(isKnown)
    .map(({ name, talos }) => ({ machine: name, bootID: talos.value.bootId }))
    .filter(({ bootID }) => bootID in sent)
    .map((node) => ({
      ...node,
      stage: 'Accepting' as const,
      apiServerInstance: sent[node.bootID]?.apiServers[0],
      appliedAt: now,
    }));
  return {
    applied,
    ...(reboot && { etcdDraining: reboot.node }),
    ...(reboot?.sentAt !== undefined && {
      etcdRebooting: reboot.node,
      etcdRebootBootID: reboot.bootId,
      etcdRebootSince: now,
      etcdRestartedAt: now,
    }),
  };
}
