import { type Decision, type Effect, isConfigEffect, SETTLE_RECHECK_MS, waitFor } from '../decision.ts';
import { someNames } from '../names.ts';
import type { Observation } from '../observation.ts';
import type { UpgraderReading } from './model.ts';

const HOW_TO_SUSPEND: Readonly<Record<UpgraderReading['name'], string>> = {
  tuppr:
    'To suspend it, run: kubectl annotate talosupgrades,kubernetesupgrades --all tuppr.home-operations.com/suspend=true',
  'system-upgrade-controller': 'To suspend it, scale its Deployment to 0 while no Plan is applying.',
};

/** Replaces a change to a node with a wait while another controller upgrades the cluster. No lock is shared with it. */
export function yieldToUpgrades({ upgraders = [] }: Observation, decision: Decision): Decision {
  const upgrader = upgraders.find(({ active }) => active.length > 0);
  if (upgrader === undefined || decision.kind !== 'act' || !disturbsNode(decision.effect)) return decision;
  const message = `${upgrader.name} is upgrading the cluster (${someNames(upgrader.active)}); waiting for it to finish`;
  return waitFor({ reason: 'UpgradeInProgress', message }, SETTLE_RECHECK_MS);
}

function disturbsNode(effect: Effect): boolean {
  return isConfigEffect(effect) || ['evacuate', 'cordon', 'reboot'].includes(effect.kind);
}

/** For the plan: the upgrade controllers that may interfere. */
export function upgraderWarnings({ upgraders = [] }: Pick<Observation, 'upgraders'>): string[] {
  return upgraders.flatMap(({ name, active, isSuspended }) => {
    if (active.length === 0 && isSuspended) return [];
    const state =
      active.length > 0
        ? `is upgrading the cluster now (${someNames(active)}), and the rotation waits for it`
        : 'can reboot nodes and overwrite their configs during the rotation';
    return `${name} ${state}.${isSuspended ? '' : ` ${HOW_TO_SUSPEND[name]}`}`;
  });
}
