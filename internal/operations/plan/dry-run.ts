import { isCaTarget, KEY_STEPS, restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import { withDryRun } from '../../../pkg/kube/index.ts';
import { type RenderOptions, renderJoinSecrets, renderStage } from '../../../pkg/machineconfig/index.ts';
import { createCa, newJoinSecrets, Secret } from '../../../pkg/pki/index.ts';
import { testSecretsOf } from '../../engine/keys/fixture.ts';
import { createKeyMaterial, renderKeys } from '../../engine/keys/material.ts';
import { onOwnServer } from '../../engine/keys/own-server.ts';
import { withStrayCas, withStraySigners } from '../../engine/lost-rotation.ts';
import { delivered } from '../../rotation/join/delivery.ts';
import { positionsOf } from '../../rotation/keys/position.ts';
import { signerStage } from '../../rotation/keys/signer.ts';
import { changesSigner } from '../../rotation/keys/targets.ts';
import { withoutSetAside } from '../../rotation/membership/participation.ts';
import { noteText } from '../../rotation/notes.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { rebootedNodes } from '../../rotation/reboot/losses.ts';
import { contextOf, keyContextOf } from '../../rotation/tracks.ts';
import type { ClusterContext, ClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { checkKubernetes, type KubeDryRunResult, kubeDryRunText } from './dry-run-kubernetes.ts';
import { mayCancelTry } from './pending-try.ts';
import type { RotationPlan } from './plan.ts';

/** The result of validating one config on one node. */
export interface ConfigResult {
  readonly machine: string;
  readonly track: 'ca' | 'keys' | 'join';
  /** The CA rotation stage or key rotation step that this config is for. */
  readonly step: string;
  readonly changes: boolean;
  readonly warnings: readonly string[];
  readonly details: string;
}

/** What a dry run found. */
export interface DryRun {
  readonly configs: readonly ConfigResult[];
  readonly kubernetes: readonly KubeDryRunResult[];
  /** Whether an earlier operation has left a rotation record. If so, no config was checked. */
  readonly hasStarted: boolean;
  /** The findings, its own and the plan's, on which the rotation would block once it has started. */
  readonly blocks: readonly string[];
}

/** One config change to validate. It builds on the previous change to the same kind of secret (CA, key or join). */
interface Draft extends Pick<ConfigResult, 'track' | 'step'> {
  readonly mode?: 'STAGED';
  render(config: string, options: RenderOptions): string;
}

/**
 * Has every node validate each config, and an API server each Kubernetes change. Changes nothing. The secrets are
 * throwaway ones that exist only in memory and are never used to connect.
 */
export async function dryRun(cluster: ClusterContext, plan: RotationPlan): Promise<DryRun> {
  const { observation, spec, value, workloads } = plan;
  const hasStarted = Boolean(
    observation.isBehind ??
      (value.ca && observation.store.material) ??
      (value.keys && keyContextOf(observation).record),
  );
  const predicted = value.notes.filter(({ blocks }) => blocks).map(noteText);
  if (plan.blocked !== undefined || hasStarted) return { configs: [], kubernetes: [], hasStarted, blocks: predicted };
  const drafts = [...(await caDrafts(cluster, plan)), ...(await keyDrafts(cluster, plan)), ...joinDrafts(plan)];
  const configs: ConfigResult[] = [];
  for (const node of withoutSetAside(observation).machines) {
    const own = drafts.filter(({ track }) => track !== 'keys' || node.role === 'controlplane');
    configs.push(...(await checkNode(cluster.view, node, own)));
    if (node.role !== 'controlplane' || !value.keys?.encryption) continue;
    const secrets = testSecretsOf('dry-run');
    await onOwnServer(cluster.view.session, node, (client) => secrets.create(withDryRun(client), secrets.fixture));
  }
  const rebooted = rebootedNodes(contextOf(observation));
  const kubernetes = await checkKubernetes({
    view: cluster.view,
    request: { targets: value.targets.filter(isCaTarget), restartWorkloads: restartPolicyOf(spec) },
    plan: { ...value.ca, podsToRestart: workloads },
    spared: value.ca?.stages.flatMap(({ mayBeSpared = [] }) => mayBeSpared).filter((name) => !rebooted.includes(name)),
    operation: observation.operation,
    now: cluster.clock.now(),
  });
  const blocks = [...predicted, ...kubernetes.filter((each) => each.blocks).map(kubeDryRunText)];
  return { configs, kubernetes, hasStarted, blocks };
}

async function caDrafts({ store, clock }: ClusterContext, { value }: RotationPlan): Promise<Draft[]> {
  if (value.ca === undefined) return [];
  const state = await store.readState();
  const changes = await Promise.all(
    value.ca.targets.map(async ({ name: target }) => ({
      target,
      old: caOf(state.bundle, target),
      new: await createCa(target, { now: clock.now() }),
    })),
  );
  return (['Accepting', 'Issuing', 'Dropping'] as const).map((step) => ({
    track: 'ca',
    step,
    render: withStrayCas(state, changes, step, (config, options) => renderStage(config, changes, step, options)),
  }));
}

async function keyDrafts({ store }: ClusterContext, { value, observation }: RotationPlan): Promise<Draft[]> {
  if (value.keys === undefined) return [];
  const state = await store.readState();
  const { bundle } = state;
  const context = keyContextOf(observation);
  const material = await createKeyMaterial(context, bundle);
  return KEY_STEPS.filter((step) => positionsOf(material).includes(step)).map((step) => {
    const render: Draft['render'] = (config, options) =>
      renderKeys(config, step, { ...options, context, material, bundle });
    return {
      track: 'keys',
      step,
      render: changesSigner(context.targets) ? withStraySigners(state, signerStage(context, step), render) : render,
    };
  });
}

function joinDrafts(plan: RotationPlan): Draft[] {
  if (plan.value.join.length === 0) return [];
  const secrets = newJoinSecrets(plan.value.join);
  const render: Draft['render'] = (config, { where }) => renderJoinSecrets(config, secrets, where);
  return [
    { track: 'join', step: 'Accepting', render, ...(delivered(plan, 'reboot').length > 0 && { mode: 'STAGED' }) },
  ];
}

function checkNode(
  { session }: ClusterView,
  node: MachineObservation,
  drafts: readonly Draft[],
): Promise<ConfigResult[]> {
  const machine = node.name;
  return session.talos(node, async (client) => {
    const { tag } = await client.version();
    if (await mayCancelTry(client, tag)) {
      throw new OperationError(
        'refused',
        `${machine} may be running a config applied with --mode try; on Talos ${tag} a dry run would cancel its rollback`,
        `Let the trial end, apply the config that you want with talosctl -n ${node.address} apply-config --file FILE, and run the dry run again.`,
      );
    }
    const active = (await client.configuration('active')).config.expose();
    const options = { talosVersion: tag.replace(/^v/, ''), where: `the configuration of ${machine}` };
    const latest = new Map<string, string>();
    const results: ConfigResult[] = [];
    for (const { track, step, mode = 'NO_REBOOT', render } of drafts) {
      const config = latest.get(track) ?? active;
      const next = render(config, options);
      const answer = await client.apply({ config: Secret.of('machine-config', next), mode, dryRun: true });
      if (answer.mode === 'REBOOT')
        throw new OperationError('refused', `${machine} cannot apply the ${step} config without a reboot`);
      const { changes = next !== config, warnings, details } = answer;
      results.push({ machine, track, step, changes, warnings, details });
      latest.set(track, next);
    }
    return results;
  });
}
