import { CA_TARGETS, type TalosOperation, type Target, targetsOfOperation } from '../../api/v1alpha1/index.ts';
import { caOf } from '../../pkg/bundle/index.ts';
import {
  type RenderOptions,
  readLayout,
  readMachineConfig,
  renderJoinSecrets,
  renderLayout,
  renderStage,
  setSigner,
} from '../../pkg/machineconfig/index.ts';
import { trustStrayCas } from '../../pkg/machineconfig/strays.ts';
import { pickJoinSecrets } from '../../pkg/pki/index.ts';
import { controlPlanes, isKnown } from '../rotation/context.ts';
import { type Progress, positionAt, positionThatReads } from '../rotation/history/stranded.ts';
import { layoutAt } from '../rotation/keys/route.ts';
import { OVERLAP } from '../rotation/keys/signer.ts';
import { joinChange, storedChange } from '../rotation/membership/join-change.ts';
import type { MachineObservation } from '../rotation/observation.ts';
import { contextOf } from '../rotation/tracks.ts';
import { readJoinRecord } from '../store/join-record.ts';
import { readKeyRecord, type StoredKeyRecord } from '../store/key-record.ts';
import { readCurrentLayout } from '../store/retired-keys.ts';
import type { Actor } from './act/actor.ts';
import { EffectRefusedError } from './act/effect-error.ts';
import { newCa } from './act/store.ts';
import { secretsInBundle, secretsInConfig, secretsInLayout } from './leaks/held.ts';
import { type CaChange, changesOf } from './material.ts';
import type { ObserveInput } from './observe/observe.ts';
import type { ClusterState, EngineStore } from './ports.ts';
import { engineTracks, observeOperation } from './tracks.ts';

/** A machine config with which a node can join during a rotation. */
export interface JoinConfig {
  /** The machine config, including its private keys. */
  readonly text: string;
  readonly role: MachineObservation['role'];
  /** True if the secrets come from the store alone, without a check against a control plane's config. */
  readonly isFromStore: boolean;
}

/** The user's config matches the store, but the control planes were given other secrets outside this rotation. */
export class NodesChangedError extends EffectRefusedError {
  readonly targets: readonly Target[];

  constructor(message: string, targets: readonly Target[]) {
    super(message);
    this.targets = targets;
  }
}

/**
 * Changes the secrets of a user's machine config to those that the control planes have now, and nothing else. If no
 * control plane answers, it uses the secrets for the stage in the operation's status. Read-only. Errors:
 * `EffectRefusedError` if the config is of another bundle; {@link NodesChangedError}; those of rendering.
 */
export async function renderJoinConfig(input: ObserveInput, config: string, where: string): Promise<JoinConfig> {
  const { operation, session, memory, ports } = input;
  const { role } = readMachineConfig(config, where);
  const observed = await observeOperation(input);
  const context = contextOf(observed.observation);
  const [peer] = controlPlanes(context).filter(isKnown);
  const owner = operation.metadata.uid;
  const actor: Actor = { ...input, observed, owner, deadline: 0, time: memory.time, newCa, render: renderStage };
  const change = peer ? joinChange(context, role) : storedChange(operation, role);
  const talosVersion = peer?.talos.value.version ?? assumedVersion(operation, config, where);
  let text = withStrays(observed.state, config, where);
  for (const track of engineTracks(operation)) {
    const render = await track.renderer(actor, change);
    text = render?.(text, { talosVersion, where }) ?? text;
  }
  const rendered: readonly Target[] = [
    ...(change.stage ? context.targets.map(({ name }) => name) : []),
    ...(change.join ?? []),
    ...(change.position ? targetsOfOperation(operation).filter(isKeyTarget) : []),
  ];
  if (peer === undefined) {
    await refuseOtherBundle(ports.store, text, { where, except: rendered });
    return { text, role, isFromStore: true };
  }
  const own = await session.talos(peer, async (client) => (await client.configuration('active')).config.expose());
  const foreign = differences(text, own, { role, where }).filter((target) => !rendered.includes(target));
  if (foreign.length === 0) return { text, role, isFromStore: false };
  const message = `${where} differs from the config of ${peer.name} in ${foreign.join(', ')}`;
  const isOfStore = (await unlikeStore(ports.store, text, where)).every((target) => !foreign.includes(target));
  throw isOfStore ? new NodesChangedError(message, foreign) : new EffectRefusedError(message);
}

/**
 * Renders a join config from a store that was imported in mid-rotation, before the rotation that replaces the lost one
 * has started.
 */
export async function renderImportedConfig(store: EngineStore, config: string, where: string): Promise<JoinConfig> {
  const { role } = readMachineConfig(config, where);
  await refuseOtherBundle(store, config, { where, except: [] });
  return { text: withStrays(await store.readState(), config, where), role, isFromStore: true };
}

/**
 * Renders a join config from the records of a rotation that has no operation. Its encryption keys are those of the step
 * that reads what `config` reads, because the nodes must be at one of the rotation's steps for it to resume.
 */
export async function renderStrandedConfig(
  store: EngineStore,
  { stage, join }: Progress,
  config: string,
  where: string,
): Promise<JoinConfig> {
  const { role } = readMachineConfig(config, where);
  const state = await store.readState();
  const cas = changesOf(state).filter((each) => !isSameCa(each));
  const secrets = (await readJoinRecord(store, state.bundle))?.new ?? {};
  const keys = role === 'controlplane' ? await readKeyRecord(store, state.bundle) : undefined;
  const options = { talosVersion: assumedVersion(undefined, config, where), where };
  let text = renderJoinSecrets(withStrays(state, config, where), pickJoinSecrets(secrets, join), where);
  if (stage !== 'Before') text = renderStage(text, cas, stage, options);
  if (keys !== undefined) text = withKeys(text, { keys, stage, state }, options);
  const switched = stage === 'Before' ? [] : [...cas.map(({ target }) => target), ...(keys?.targets ?? [])];
  await refuseOtherBundle(store, text, { where, except: [...switched, ...join] });
  return { text, role, isFromStore: true };
}

function isSameCa(change: CaChange): boolean {
  return change.old.certificate.fingerprint === change.new.certificate.fingerprint;
}

function withKeys(
  config: string,
  { keys, stage, state }: { keys: StoredKeyRecord; stage: Progress['stage']; state: ClusterState },
  options: Required<RenderOptions>,
): string {
  const { where } = options;
  const route = keys.encryption?.route;
  const position = route ? positionThatReads(route, stage, readLayout(config, where)) : positionAt(stage);
  const text = route ? renderLayout(config, layoutAt(route, position), where) : config;
  const [old, next] = [(state.previous ?? state.bundle).serviceAccount, keys.keys['service-account']];
  const signing = OVERLAP[position];
  if (next === undefined || signing === 'Before') return text;
  // A config without the documents of Talos 1.14 may be for a release that has room for only one key.
  const hasOneKey = route === undefined && readMachineConfig(config, where).minimumTalos === undefined;
  return hasOneKey || old.fingerprint === next.fingerprint
    ? setSigner(text, next, options)
    : renderStage(text, [{ target: 'service-account', old, new: next }], signing, options);
}

/**
 * Makes a config also trust the CAs left by a rotation whose store was lost. Other nodes may still have certificates
 * from them.
 */
function withStrays({ lost, bundle }: ClusterState, config: string, where: string): string {
  return CA_TARGETS.reduce((text, target) => {
    const strays = lost?.certificates[target] ?? [];
    return strays.length === 0 ? text : trustStrayCas(text, { target, ca: caOf(bundle, target) }, strays, where);
  }, config);
}

/**
 * The Talos version to render for when no control plane answers. A guess is enough: the version only decides which
 * configs are refused, and the rotation checked the nodes' versions at its start.
 */
function assumedVersion(operation: TalosOperation | undefined, config: string, where: string): string {
  const { minimumTalos, encryption } = readMachineConfig(config, where);
  // Talos 1.14 refuses a control plane without encryption.
  return (
    operation?.status.keyRotation?.members?.[0]?.talos ?? minimumTalos ?? (encryption === undefined ? 'v1.13' : 'v1.14')
  );
}

async function refuseOtherBundle(
  store: EngineStore,
  config: string,
  { where, except }: { readonly where: string; readonly except: readonly Target[] },
): Promise<void> {
  const targets = (await unlikeStore(store, config, where)).filter((target) => !except.includes(target));
  if (targets.length > 0) throw new EffectRefusedError(`${where} differs from the store in ${targets.join(', ')}`);
}

/** The targets for which the config has secrets, but lacks the store's. Additional trusted secrets are allowed. */
async function unlikeStore(store: EngineStore, config: string, where: string): Promise<Target[]> {
  const { bundle } = await store.readState();
  const stored = [
    ...secretsInBundle(bundle).filter(({ target }) => target !== 'etcd-encryption'),
    ...secretsInLayout(await readCurrentLayout(store, bundle)),
  ];
  const given = secretsInConfig(config, where);
  const missing = stored.filter(({ target, fingerprint }) => {
    const ofTarget = given.filter((each) => each.target === target);
    return ofTarget.length > 0 && !ofTarget.some((each) => each.fingerprint === fingerprint);
  });
  return [...new Set(missing.map(({ target }) => target))];
}

function isKeyTarget(target: Target): boolean {
  return target === 'etcd-encryption' || target === 'service-account';
}

/**
 * The targets for which `config` has a secret that `peer`, the config of a running control plane, lacks. If `config` is
 * for a control plane, it must also have every encryption key of `peer`.
 */
function differences(
  config: string,
  peer: string,
  { role, where }: { readonly role: JoinConfig['role']; readonly where: string },
): Target[] {
  const [given, held] = [secretsInConfig(config, where), secretsInConfig(peer, 'the config of a control plane')];
  const missingFrom = (list: typeof given, secrets: typeof given): Target[] =>
    secrets
      .filter(
        (secret) => !list.some((each) => each.target === secret.target && each.fingerprint === secret.fingerprint),
      )
      .map(({ target }) => target);
  const keys = role === 'controlplane' ? held.filter(({ target }) => target === 'etcd-encryption') : [];
  // Compare the cluster identity only if the control plane has one, because a generated config always includes one.
  const hasIdentity = held.some(({ target }) => target === 'cluster-identity');
  const compared = given.filter(({ target }) => hasIdentity || target !== 'cluster-identity');
  return [...new Set([...missingFrom(held, compared), ...missingFrom(given, keys)])];
}
