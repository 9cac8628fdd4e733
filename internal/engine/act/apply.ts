import { messageOf } from '../../../pkg/errors/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import type { ApplyRequest } from '../../../pkg/talos/index.ts';
import { unsavedConfig } from '../../rotation/node-disk.ts';
import type { ListedMachine } from '../machines.ts';
import { changesOf } from '../material.ts';
import { readStoredConfig } from '../observe/saved-config.ts';
import { digestOf } from '../observe/standing.ts';
import type { Actor, Render } from './actor.ts';
import { EffectRefusedError } from './effect-error.ts';
import { refuseOldSecrets } from './guard.ts';

/** The mode of an apply. */
export type ApplyHow = Pick<ApplyRequest, 'mode' | 'tryTimeoutMs'>;

/**
 * Refuses to change a node whose saved config differs from its running one. A staged config, or the config that a trial
 * rolls back to, is the only copy of someone's edit. An apply would overwrite the staged config, or make the trial
 * permanent (docs/development/talos-observed.md).
 */
export function refuseOtherKept(actor: Actor, machine: ListedMachine): void {
  const seen = actor.observed.observation.machines.find((each) => each.name === machine.name);
  if (seen?.talos.known !== true) return;
  const problem = unsavedConfig(machine.name, seen.talos.value);
  if (problem !== undefined) throw new EffectRefusedError(`nothing was sent: ${problem}`);
}

/**
 * Removes the new CAs from a node's config. A rollback is rendered as the last stage of the opposite rotation, which
 * drops the new CAs and keeps the old ones.
 */
export async function revertConfig(actor: Actor, machine: ListedMachine, to: 'Accepting' | 'Before'): Promise<void> {
  const changes = changesOf(actor.observed.state);
  if (to === 'Accepting')
    return changeConfig(actor, machine, (before, options) => actor.render(before, changes, 'Accepting', options));
  const opposite = changes
    .filter(({ target }) => !actor.observed.state.record?.acceptedBy?.[target]?.includes(machine.name))
    .map((change) => ({ ...change, old: change.new, new: change.old }));
  return changeConfig(actor, machine, (before, options) => actor.render(before, opposite, 'Dropping', options));
}

/**
 * Applies what `render` makes of the observed config, with an explicit mode, and reads it back. ApplyConfiguration has
 * no compare-and-set, so a config that has changed since it was observed is left alone: someone else is editing it.
 */
export async function changeConfig(
  actor: Actor,
  machine: ListedMachine,
  render: (before: string, options: RenderOptions) => string,
  how: ApplyHow = { mode: 'NO_REBOOT' },
): Promise<void> {
  const seen = actor.observed.observation.machines.find((each) => each.name === machine.name);
  if (seen === undefined || !seen.talos.known)
    throw new EffectRefusedError(`${machine.name} was not observed; nothing was sent`);
  const { version, configDigest, bootId, isSaving, keptDigest } = seen.talos.value;
  // Refuse if the saved and running configs differ, unless the node has merely not saved the last apply yet. A rollback
  // must still work on a node whose disk is full.
  if (!isSaving) refuseOtherKept(actor, machine);
  await actor.session.talos(machine, async (client) => {
    const before = (await client.configuration('active')).config.expose();
    if (digestOf(before) !== configDigest) {
      throw new EffectRefusedError(`the configuration of ${machine.name} changed after it was read; nothing was sent`);
    }
    // The recorded boot ID is later used to verify that the node's etcd has restarted since this apply.
    if ((await client.bootId()) !== bootId) {
      throw new EffectRefusedError(`${machine.name} has rebooted since it was last read; nothing was sent`);
    }
    const where = `the configuration of ${machine.name}`;
    const options = { talosVersion: version, where };
    const config = rendered(() => render(before, options));
    await refuseOldSecrets(actor, before, config, where);
    const send = async (text: string, mode: ApplyHow): Promise<unknown> =>
      client.apply({ config: Secret.of('machine-config', text), ...mode }, await callOptions(actor, machine.name));
    // Save the unchanged config before a trial. On a node that hides its STATE partition, Ichor can recognize the trial
    // only if a config was saved in this boot.
    if (how.mode === 'TRY' && keptDigest === undefined) await send(before, { mode: 'NO_REBOOT' });
    await send(config, how);
    const after =
      how.mode === 'STAGED' ? await readStoredConfig(client) : (await client.configuration('active')).config.expose();
    if (after !== config) {
      throw new EffectRefusedError(
        `the configuration of ${machine.name} is not what was sent; another client applied one at the same time`,
      );
    }
  });
}

/** Returns the timeout for a call that changes a node, after checking that this process still has the store's lock. */
export async function callOptions(actor: Actor, machine: string): Promise<{ readonly deadlineMs: number }> {
  await actor.ports.store.checkLock();
  return { deadlineMs: timeLeft(actor, machine) };
}

/**
 * Returns the time left until the stored deadline, after which none of our calls may take effect. The monotonic clock
 * stops while this host is suspended, but the cluster keeps changing, so an observation from before a suspend must not
 * lead to a call after it.
 */
export function timeLeft(actor: Actor, machine: string): number {
  const now = actor.time.now(actor.observed.observation.operation);
  const sleptMs = actor.ports.clock.now() - now - actor.observed.aheadMs;
  if (sleptMs > LONGEST_SLEEP_MS) {
    throw new EffectRefusedError(
      `this host was suspended for ${Math.round(sleptMs / 1_000)} s, or its clock was set, since ${machine} was observed; nothing was sent`,
    );
  }
  const ageMs = now - actor.observed.startedAt;
  if (ageMs > OLDEST_LOOK_MS) {
    throw new EffectRefusedError(
      `the health check for changing ${machine} is ${Math.round(ageMs / 1_000)} s old, because a node or an API server was slow, or this process was suspended; nothing was sent`,
    );
  }
  const left = actor.deadline - now;
  if (left < LEAST_TIME_MS) throw new EffectRefusedError(`${machine} took too long to answer; nothing was sent`);
  return left;
}

/** A smaller jump of the wall clock counts as a clock correction, not as a suspend of this host. */
const LONGEST_SLEEP_MS = 5_000;

/**
 * The maximum age of an observation that may lead to a change. Observing a healthy cluster takes a second or two. After
 * a minute (a slow file read, or a suspended process), etcd may have lost a member.
 */
const OLDEST_LOOK_MS = 60_000;

/** A call is not started with less time than this before its deadline. */
const LEAST_TIME_MS = 1_000;

type RenderOptions = Parameters<Render>[3];

/** Renders a config. Any failure becomes an `EffectRefusedError`, which tells the caller that nothing was sent. */
function rendered(render: () => string): string {
  try {
    return render();
  } catch (error) {
    throw new EffectRefusedError(`nothing was sent: ${messageOf(error)}`);
  }
}
