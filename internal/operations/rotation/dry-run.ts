import { renderJoinSecrets } from '../../../pkg/machineconfig/index.ts';
import { newJoinSecrets, Secret } from '../../../pkg/pki/index.ts';
import { delivered } from '../../rotation/join/delivery.ts';
import { withoutSetAside } from '../../rotation/membership/standing.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { dryRunKeyRotation, type KeyDryRunResult } from '../keys/plan.ts';
import { type DryRun, dryRunCaRotation } from '../plan/dry-run.ts';
import { dryRunKeyRestarts } from '../workloads/keys.ts';
import type { RestartDryRunResult } from '../workloads/plan.ts';
import type { RotationPlan } from './plan.ts';

/** What the nodes said about the configs of each family of secrets. */
export interface RotationDryRun {
  readonly ca: DryRun | undefined;
  readonly keys: readonly KeyDryRunResult[];
  /** The restarts for the service-account key, unless `ca` covers them. */
  readonly restarts: readonly RestartDryRunResult[];
  readonly join: readonly { readonly machine: string; readonly warnings: readonly string[] }[];
}

/** Has every node validate each config, with throwaway secrets. Changes nothing. */
export async function dryRunRotation(cluster: ClusterContext, plan: RotationPlan): Promise<RotationDryRun> {
  if (plan.blocked !== undefined) return { ca: undefined, keys: [], restarts: [], join: [] };
  return {
    ca: plan.ca && (await dryRunCaRotation(cluster, plan.ca)),
    keys: plan.keys ? await dryRunKeyRotation(cluster, plan.keys) : [],
    restarts:
      plan.keys && !plan.value.targets.includes('kubernetes') ? await dryRunKeyRestarts(cluster, plan.keys) : [],
    join: plan.value.join.length > 0 ? await dryRunJoin(cluster, plan) : [],
  };
}

async function dryRunJoin({ view }: ClusterContext, plan: RotationPlan): Promise<RotationDryRun['join']> {
  const secrets = newJoinSecrets(plan.value.join);
  const mode = delivered(plan, 'reboot').length > 0 ? 'STAGED' : 'NO_REBOOT';
  const results = [];
  for (const node of withoutSetAside(plan.observation).machines) {
    const { warnings } = await view.session.talos(node, async (client) => {
      const { config } = await client.configuration('active');
      const next = renderJoinSecrets(config.expose(), secrets, `the configuration of ${node.name}`);
      return client.apply({ config: Secret.of('machine-config', next), mode, dryRun: true });
    });
    results.push({ machine: node.name, warnings });
  }
  return results;
}
