import { type Target, targetsOfOperation } from '../../api/v1alpha1/index.ts';
import { readMachineConfig, renderStage } from '../../pkg/machineconfig/index.ts';
import { controlPlanes, isKnown } from '../rotation/context.ts';
import { joinChange } from '../rotation/membership/join-change.ts';
import type { MachineObservation } from '../rotation/observation.ts';
import { contextOf } from '../rotation/tracks.ts';
import type { Actor } from './act/actor.ts';
import { EffectRefusedError } from './act/effect-error.ts';
import { newCa } from './act/store.ts';
import { secretsInConfig } from './leaks/held.ts';
import type { ObserveInput } from './observe/observe.ts';
import { engineTracks, observeOperation } from './tracks.ts';

/** A machine config with which a node can join during a rotation. */
export interface JoinConfig {
  /** It holds private keys. */
  readonly text: string;
  readonly role: MachineObservation['role'];
}

/**
 * Changes the secrets of a user's machine config to those that the control planes have now, and nothing else. Only reads.
 * Errors: `EffectRefusedError` if no control plane answers or the config is of another bundle; those of rendering.
 */
export async function renderJoinConfig(input: ObserveInput, config: string, where: string): Promise<JoinConfig> {
  const { operation, session, memory } = input;
  const { role } = readMachineConfig(config, where);
  const observed = await observeOperation(input);
  const context = contextOf(observed.observation);
  const [peer] = controlPlanes(context).filter(isKnown);
  if (peer === undefined) throw new EffectRefusedError('no control plane answers');
  const owner = operation.metadata.uid;
  const actor: Actor = { ...input, observed, owner, deadline: 0, time: memory.time, newCa, render: renderStage };
  const change = joinChange(context, role);
  let text = config;
  for (const track of engineTracks(operation)) {
    const render = await track.renderer(actor, change);
    text = render?.(text, { talosVersion: peer.talos.value.version, where }) ?? text;
  }
  const rendered: readonly Target[] = [
    ...(change.stage ? context.targets.map(({ name }) => name) : []),
    ...(change.join ?? []),
    ...(change.position ? targetsOfOperation(operation).filter(isKeyTarget) : []),
  ];
  const own = await session.talos(peer, async (client) => (await client.configuration('active')).config.expose());
  const foreign = differences(text, own, { role, where }).filter((target) => !rendered.includes(target));
  if (foreign.length > 0)
    throw new EffectRefusedError(`${where} differs from the config of ${peer.name} in ${foreign.join(', ')}`);
  return { text, role };
}

function isKeyTarget(target: Target): boolean {
  return target === 'etcd-encryption' || target === 'service-account';
}

/** The secrets that a config has and its peer lacks. A control plane must also have every encryption key of its peer. */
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
  return [...new Set([...missingFrom(held, given), ...missingFrom(given, keys)])];
}
