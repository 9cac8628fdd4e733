import { caOf } from '../../../pkg/bundle/index.ts';
import { type CaChange, renderStage } from '../../../pkg/machineconfig/index.ts';
import { createCa, Secret } from '../../../pkg/pki/index.ts';
import type { ListedMachine } from '../../engine/index.ts';
import type { ClusterContext, ClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { checkKubernetes, type KubeDryRunResult } from './dry-run-kubernetes.ts';
import { mayCancelTry } from './pending-try.ts';
import type { CaRotationPlan } from './plan.ts';

/** What one machine said to the configuration of one stage. */
export interface DryRunResult {
  readonly machine: string;
  readonly stage: 'Accepting' | 'Issuing' | 'Dropping';
  readonly changes: boolean;
  readonly warnings: readonly string[];
  readonly details: string;
}

const STAGES = ['Accepting', 'Issuing', 'Dropping'] as const;

/** What a dry run found. */
export interface DryRun {
  readonly machines: readonly DryRunResult[];
  readonly kubernetes: readonly KubeDryRunResult[];
  /** A rotation record already exists, so the nodes were not checked. */
  readonly hasStarted: boolean;
}

/**
 * Has every node validate the configuration of every stage, and an API server validate the Kubernetes changes.
 * Changes nothing. The CAs are throwaway ones that exist only in memory and are never used to connect.
 */
export async function dryRunCaRotation({ store, view, clock }: ClusterContext, plan: CaRotationPlan): Promise<DryRun> {
  const now = clock.now();
  const { request } = plan;
  const { bundle, record } = await store.readState();
  const changes = await Promise.all(
    request.targets.map(
      async (target): Promise<CaChange> => ({
        target,
        old: caOf(bundle, target),
        new: await createCa(target, { now }),
      }),
    ),
  );
  const results: DryRunResult[] = [];
  let kubernetes: KubeDryRunResult[] = [];
  if (plan.blocked === undefined && record === undefined) {
    const planned = new Set([...plan.value.controlPlanes, ...plan.value.workers]);
    const machines = (await view.machines()).filter(({ name }) => planned.has(name));
    for (const machine of machines) results.push(...(await checkMachine(view, machine, changes)));
    kubernetes = await checkKubernetes({ view, request, plan: plan.value, now });
  }
  return { machines: results, kubernetes, hasStarted: record !== undefined };
}

async function checkMachine(
  view: ClusterView,
  machine: ListedMachine,
  changes: readonly CaChange[],
): Promise<DryRunResult[]> {
  return view.session.talos(machine, async (client) => {
    const { tag } = await client.version();
    if (await mayCancelTry(client, tag)) {
      throw new OperationError(
        'refused',
        `${machine.name} may be running a config applied with --mode try; on Talos ${tag} a dry run would cancel its rollback`,
        'Let the trial end, apply the config that you want with talosctl apply-config, and run the dry run again.',
      );
    }
    let config = (await client.configuration('active')).config.expose();
    const results: DryRunResult[] = [];
    const options = { talosVersion: tag.replace(/^v/, ''), where: `the configuration of ${machine.name}` };
    for (const stage of STAGES) {
      const next = renderStage(config, changes, stage, options);
      const answer = await client.apply({ config: Secret.of('machine-config', next), mode: 'NO_REBOOT', dryRun: true });
      if (answer.mode === 'REBOOT') {
        throw new OperationError('refused', `${machine.name} cannot apply the ${stage} config without a reboot`);
      }
      results.push({
        machine: machine.name,
        stage,
        changes: answer.changes ?? next !== config,
        warnings: answer.warnings,
        details: answer.details,
      });
      config = next;
    }
    return results;
  });
}
