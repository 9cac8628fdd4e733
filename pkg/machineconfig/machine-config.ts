import { type Access, accessOf } from './access.ts';
import { apiServerPortOf } from './api-server-port.ts';
import { knownOf } from './known.ts';
import type { Change, DriftItem, RenderStage, StageName, Standing } from './model.ts';
import { type RenderOptions, render } from './render.ts';
import { inRenderingOrder, rendererOf } from './targets/index.ts';
import { type MachineConfigView, viewOf } from './view.ts';

/** A machine config that is parsed once and can be queried several times. */
export interface OpenMachineConfig {
  readonly text: string;
  /** Reads the keys and trust settings, like {@link readMachineConfig}. */
  view(): MachineConfigView;
  /** The rotation stage that the config has reached for one secret, or `Foreign` with a reason if it matches none. */
  standing(change: Change): Standing;
  /** Lists the fields that differ from what `stage` expects, like {@link drift}. */
  drift(changes: readonly Change[], stage: RenderStage): DriftItem[];
  /** Returns the config edited for a rotation stage, like {@link renderStage}. */
  render(changes: readonly Change[], stage: RenderStage, options: RenderOptions): string;
}

/**
 * Parses a machine configuration.
 *
 * @param where the node or file, for errors.
 * @throws {MachineConfigError} for text that is not a machine configuration.
 */
export function openMachineConfig(config: string, where?: string): OpenMachineConfig {
  const access = accessOf(config, where);
  return {
    text: config,
    view: () => viewOf(access),
    standing: (change) => rendererOf(change).stand(access, change),
    drift: (changes, stage) => driftOf(access, changes, stage),
    render: (changes, stage, options) => render(access, changes, stage, options),
  };
}

/**
 * Reads the keys and trust settings of a configuration. Anything that prevents rendering it is listed in `problems`,
 * not thrown.
 *
 * @throws {MachineConfigError} for text that is not a machine configuration, and for broken certificates and keys.
 */
export function readMachineConfig(config: string, where?: string): MachineConfigView {
  return viewOf(accessOf(config, where));
}

/**
 * Reads only the port of kube-apiserver, so that an invalid value elsewhere in the config does not prevent it.
 *
 * @throws {MachineConfigError} for text that is not a machine configuration; `bad-value` for an invalid port.
 */
export function readApiServerPort(config: string, where?: string): number {
  return apiServerPortOf(accessOf(config, where));
}

/**
 * Renders the configuration for a rotation stage. Only the fields of `changes` are edited, and every other byte is
 * preserved. Rendering is idempotent and gives the same result from any starting stage, and targets may be rendered
 * together or one at a time. In `Dropping`, the new secrets have replaced the old ones. Returns the same string if
 * nothing changes.
 *
 * @throws {MachineConfigError} `foreign-edit` if the fields of a change match no stage; `needs-newer-talos` if the
 *   Talos version does not support the change; `two-homes`, `half-migrated`, `worker-holds-key` or `trusts-nothing` for
 *   a configuration that is unsafe to edit; `bad-change` for invalid changes.
 */
export function renderStage(
  config: string,
  changes: readonly Change[],
  stage: RenderStage,
  options: RenderOptions,
): string {
  return render(accessOf(config, options.where, knownOf(changes)), changes, stage, options);
}

/**
 * The rotation stage that a configuration has reached for one secret, or `Foreign` if it matches no stage.
 * {@link explainStage} also gives the reason.
 */
export function stageOf(config: string, change: Change, where?: string): StageName {
  return explainStage(config, change, where).stage;
}

/**
 * The rotation stage that a configuration has reached for one secret, or `Foreign` with a reason if it matches none.
 *
 * @throws {MachineConfigError} for text that is not a machine configuration, and for broken certificates and keys.
 */
export function explainStage(config: string, change: Change, where?: string): Standing {
  return rendererOf(change).stand(accessOf(config, where, knownOf([change])), change);
}

/**
 * Lists the fields that differ from what `stage` expects for these changes. The descriptions are meant for people and
 * contain fingerprints and names, never key bytes. Empty if the configuration is at that stage.
 */
export function drift(config: string, changes: readonly Change[], stage: RenderStage, where?: string): DriftItem[] {
  return driftOf(accessOf(config, where, knownOf(changes)), changes, stage);
}

function driftOf(access: Access, changes: readonly Change[], stage: RenderStage): DriftItem[] {
  return inRenderingOrder(access, changes).flatMap((change) =>
    rendererOf(change)
      .drift(access, change, stage)
      .map((item) => ({ target: change.target, ...item })),
  );
}
