import { adviceFor, KEY_STEPS, type KeyStep, type OperationSpec } from '../../../api/v1alpha1/index.ts';
import { storageMigrationApi, withDryRun } from '../../../pkg/kube/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { testSecretsOf } from '../../engine/keys/fixture.ts';
import { createKeyMaterial, renderKeys } from '../../engine/keys/material.ts';
import { onOwnServer } from '../../engine/keys/own-server.ts';
import { DEFAULT_SETTINGS, type Settings } from '../../rotation/context.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import { type KeyPlan, planKeys } from '../../rotation/keys/plan.ts';
import { positionsOf } from '../../rotation/keys/position.ts';
import { keyContextOf } from '../../rotation/tracks.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { draftOperation, type SpecChange } from '../operations.ts';
import { untestedTalosWarnings } from '../plan/hardware-warnings.ts';
import { keyWorkloadWarnings } from '../workloads/keys.ts';
import { withStorageFindings } from './plan-storage.ts';

/** A planned key rotation. `startOperation` takes it as it is. */
export interface KeyRotationPlan {
  readonly spec: OperationSpec;
  readonly value: KeyPlan;
  /** Why the rotation cannot start now. */
  readonly blocked: { readonly message: string; readonly advice: string } | undefined;
  /** What the plan was made from. */
  readonly context: KeyContext;
}

/** What one node said about the config of one step. */
export interface KeyDryRunResult {
  readonly machine: string;
  readonly step: KeyStep;
  readonly warnings: readonly string[];
}

/** The spec of a key rotation, with defaults for everything that the user left out. */
export function keyRotationSpec(given: SpecChange): OperationSpec {
  return { type: 'KeyRotation', paused: false, restartWorkloads: 'System', previousBundle: 'Archive', ...given };
}

/** Inspects the cluster and plans a key rotation. Changes nothing. */
export async function planKeyRotation(
  cluster: ClusterContext,
  spec: OperationSpec,
  settings: Settings = DEFAULT_SETTINGS,
): Promise<KeyRotationPlan> {
  const { view, clock } = cluster;
  // Fails with the cause if no control plane answers.
  const planes = await view.controlPlanes();
  const context = keyContextOf(await view.observe(draftOperation(spec, clock.now())), settings);
  const plan = await withStorageFindings(cluster, context, planKeys(context));
  const value = {
    ...plan,
    warnings: [
      ...untestedTalosWarnings(context.observation.machines),
      ...plan.warnings,
      ...(await keyWorkloadWarnings(view, context)),
    ],
  };
  let blocked = value.refusal && { message: value.refusal.message, advice: adviceFor(value.refusal.reason) };
  if (
    blocked === undefined &&
    value.encryption !== undefined &&
    context.spec.rewrite?.backend === 'StorageVersionMigration'
  ) {
    const api = await view.session.anyKube(planes, storageMigrationApi);
    if (api === undefined)
      blocked = { message: 'the cluster does not serve StorageVersionMigration', advice: 'Use the built-in rewriter.' };
  }
  return { spec, value, blocked, context };
}

/** Has every control plane validate each step's config, with throwaway keys, and its API server the test Secret. */
export async function dryRunKeyRotation(
  { store, view }: ClusterContext,
  { blocked, context }: KeyRotationPlan,
): Promise<KeyDryRunResult[]> {
  if (blocked !== undefined || context.record !== undefined) return [];
  const { bundle } = await store.readState();
  const material = await createKeyMaterial(context, bundle);
  const secrets = testSecretsOf('dry-run');
  const results: KeyDryRunResult[] = [];
  for (const node of context.nodes) {
    const options = {
      context,
      material,
      bundle,
      talosVersion: node.talos.value.version,
      where: `the configuration of ${node.name}`,
    };
    let { config } = await view.session.talos(node, (client) => client.configuration('active'));
    for (const step of KEY_STEPS.filter((each) => positionsOf(material).includes(each))) {
      config = Secret.of('machine-config', renderKeys(config.expose(), step, options));
      const { warnings } = await view.session.talos(node, (client) =>
        client.apply({ config, mode: 'NO_REBOOT', dryRun: true }),
      );
      results.push({ machine: node.name, step, warnings });
    }
    if (material.encryption !== undefined)
      await onOwnServer(view.session, node, (client) => secrets.create(withDryRun(client), secrets.fixture));
  }
  return results;
}
