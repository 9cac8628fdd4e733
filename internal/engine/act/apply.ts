import { Secret } from '../../../pkg/pki/index.ts';
import type { ApplyRequest } from '../../../pkg/talos/index.ts';
import { unsavedConfig } from '../../rotation/node-disk.ts';
import type { ListedMachine } from '../machines.ts';
import { changesOf } from '../material.ts';
import { readStoredConfig } from '../observe/saved-config.ts';
import { digestOf } from '../observe/standing.ts';
import { messageOf } from '../unknown.ts';
import type { Actor, Render } from './actor.ts';
import { EffectRefusedError } from './effect-error.ts';
import { refuseOldSecrets } from './guard.ts';

/** The mode of an apply. */
export type ApplyHow = Pick<ApplyRequest, 'mode' | 'tryTimeoutMs'>;

/**
 * A configuration that was staged, or the one to which a machine goes back after a trial, is the only
 * copy of somebody's edit: an apply writes over the one, and makes the tried one last (docs/reference/talos-observed.md).
 */
export function refuseOtherKept(actor: Actor, machine: ListedMachine): void {
  const seen = actor.observed.observation.machines.find((each) => each.name === machine.name);
  if (seen?.talos.known !== true) return;
  const problem = unsavedConfig(machine.name, seen.talos.value);
  if (problem !== undefined) throw new EffectRefusedError(`nothing was sent: ${problem}`);
}

/**
 * Takes the new certificate authorities back. Going back to the beginning is the
 * last stage of the opposite rotation: what was new is dropped, what was old stays.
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
 * no compare-and-set, so a config that has changed since the decision is left alone: someone else is editing it.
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
  // A rollback must still reach a node whose disk is too full for our last apply.
  if (!isSaving) refuseOtherKept(actor, machine);
  await actor.session.talos(machine, async (client) => {
    const before = (await client.configuration('active')).config.expose();
    if (digestOf(before) !== configDigest) {
      throw new EffectRefusedError(`the configuration of ${machine.name} changed after it was read; nothing was sent`);
    }
    // The boot on record is what later proves that its etcd has started since.
    if ((await client.bootId()) !== bootId) {
      throw new EffectRefusedError(`${machine.name} has rebooted since it was last read; nothing was sent`);
    }
    const where = `the configuration of ${machine.name}`;
    const options = { talosVersion: version, where };
    const config = rendered(() => render(before, options));
    await refuseOldSecrets(actor, before, config, where);
    const send = async (text: string, mode: ApplyHow): Promise<unknown> =>
      client.apply({ config: Secret.of('machine-config', text), ...mode }, await callOptions(actor, machine.name));
    // A node that hides its STATE partition shows a trial only if a config was saved in this boot.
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

/** The options of a call that changes a node. The lock may have been lost during the effect's earlier calls. */
export async function callOptions(actor: Actor, machine: string): Promise<{ readonly deadlineMs: number }> {
  await actor.ports.store.checkLock();
  return { deadlineMs: timeLeft(actor, machine) };
}

/**
 * What is left of the time that was noted before the call; after it nothing of ours may still land.
 * A monotonic clock stands still while this host sleeps, and the world does not: what was
 * seen before a lid was closed is no reason for a call after it was opened.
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

/** A clock that is corrected by less is no sleep. */
const LONGEST_SLEEP_MS = 5_000;

/**
 * A look at a cluster that is well takes a second or two. What began a minute ago (a file that was slow to read, a process
 * that was stopped and continued) tells of an etcd that may have lost a member since.
 */
const OLDEST_LOOK_MS = 60_000;

/** Less than this is no time for a call. */
const LEAST_TIME_MS = 1_000;

type RenderOptions = Parameters<Render>[3];

/** A configuration that may not be touched was not: nothing is in flight after that. */
function rendered(render: () => string): string {
  try {
    return render();
  } catch (error) {
    throw new EffectRefusedError(`nothing was sent: ${messageOf(error)}`);
  }
}
