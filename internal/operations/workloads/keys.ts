import type { KeyContext } from '../../rotation/keys/context.ts';
import { changesSigner } from '../../rotation/keys/targets.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { dryRunRestarts, type RestartDryRunResult, workloadWarnings } from './plan.ts';

/** What the plan of a key rotation says about the workload options and restarts. */
export function keyWorkloadWarnings(
  view: ClusterContext['view'],
  { observation: { operation, tokens }, targets }: KeyContext,
): Promise<string[]> {
  const effects = { changesRootCa: false, changesSigner: changesSigner(targets), reboots: false };
  return workloadWarnings(view, operation.spec, effects, tokens?.known ? tokens.value.holders : undefined);
}

/** Checks the restarts of a planned key rotation. */
export async function dryRunKeyRestarts(
  { view, clock }: ClusterContext,
  { context }: { readonly context: KeyContext },
): Promise<RestartDryRunResult[]> {
  const { operation, tokens } = context.observation;
  if (!tokens?.known) return [];
  return view.session.anyKube(await view.controlPlanes(), (client) =>
    dryRunRestarts(client, operation.spec.restartWorkloads, tokens.value.holders, clock.now()),
  );
}
