import { describe, expect, it } from 'vitest';
import { aLane, type LaneWorld, type Script, type ScriptRun } from '../../../test/builders/lane.ts';
import { createChecks } from '../checks.ts';
import { type LaneContext, NotDone } from '../model.ts';
import { interrupted } from './interrupted.ts';

interface Behaviour {
  /** How many polls of the cluster each action of the rotation takes. */
  readonly polls?: number;
  /** How many polls the pause takes to arrive. */
  readonly pauseAfter?: number;
  /** The action after which a run stalls until it is killed, for the first and the second run. */
  readonly stallsAfter?: readonly number[];
  readonly abortCode?: number;
  readonly keepsNewCa?: boolean;
  readonly left?: string;
}

const trusting = (...cas: string[]) => ({ cp1: cas, cp2: cas, cp3: cas });

/** The first reboot of a rotation, cut at every point where a kill can land. */
function actionsOf(world: LaneWorld): (() => unknown)[] {
  const log = (effect: string, phase: 'before' | 'after') => () =>
    world.trail.push({ operation: 'r', stage: 'Accepting', machine: 'cp1', effect, phase, outcome: 'ok' });
  return [
    () => Object.assign(world, { cordoned: ['cp1'], trust: trusting('old', 'new') }),
    log('reboot', 'before'),
    () => Object.assign(world.boots, { cp1: 2 }),
    log('reboot', 'after'),
    log('uncordon', 'before'),
    () => Object.assign(world, { cordoned: [] }),
    () => undefined,
  ];
}

/** A fake ichor that resumes where it was killed. Like the real one, it passes a hand-off only with `--follow`. */
function resuming(behaviour: Behaviour = {}): Script {
  const { polls = 2, pauseAfter = 1, stallsAfter = [], abortCode = 0, keepsNewCa, left = 'Completed' } = behaviour;
  const state = { done: 0, runs: 0, isPaused: false, isIssuing: false };
  async function rotate(args: readonly string[], world: LaneWorld, run: ScriptRun): Promise<number> {
    const stall = stallsAfter[state.runs++];
    run.print('12:00:00Z stage Accepting');
    for (const action of actionsOf(world).slice(state.done)) {
      action();
      state.done += 1;
      if (state.done === stall) await new Promise(() => undefined);
      if (polls > 0 && stall === undefined) await world.looks(polls).then(run.alive);
    }
    if (args.some((arg) => arg.includes('talos')) && !args.includes('--follow')) return 5;
    state.isIssuing = !state.isPaused;
    return 0;
  }
  const commands: Readonly<Record<string, Script>> = {
    'cluster rotate': rotate,
    async 'operation pause'(_args, world) {
      await world.looks(pauseAfter);
      state.isPaused = true;
      return 0;
    },
    async 'operation abort'(_args, world) {
      if (state.isIssuing) return 4;
      world.trust = { ...trusting('old'), ...(keepsNewCa && { cp1: world.trust.cp1 }) };
      return abortCode;
    },
    async 'operation list'(_args, _world, run) {
      run.print(JSON.stringify({ items: [{ metadata: { name: 'r' }, status: { phase: left } }] }));
      return 0;
    },
    async 'cluster status'(_args, _world, run) {
      run.print('no drift\nno operation is in progress');
      return 0;
    },
  };
  return async (args, world, run) => (await commands[args.slice(0, 2).join(' ')]?.(args, world, run)) ?? 2;
}

async function failures(context: LaneContext): Promise<string[]> {
  const checks = createChecks();
  await interrupted.run(context, checks);
  return checks.list.filter(({ ok }) => !ok).map(({ what }) => what);
}

describe('the `ichor cluster verify` step that kills, resumes and then aborts a rotation', () => {
  it.each([1, 100])('passes if its pause takes %i polls to arrive', async (pauseAfter) => {
    expect(await failures(aLane(resuming({ pauseAfter })).context)).toEqual([]);
  });

  const landings = [2, 3, 4, 5, 6].flatMap((first) =>
    [4, 5, 6, 7].flatMap((second) => (second > first ? [[first, second]] : [])),
  );
  it.each(landings)('passes if the kills land after actions %i and %i', async (...stallsAfter) => {
    expect(await failures(aLane(resuming({ stallsAfter })).context)).toEqual([]);
  });

  it('aborts the rotation and is incomplete, if the rotation outruns the kills', async () => {
    const { context, world } = aLane(resuming({ polls: 0 }));
    const checks = createChecks();

    await interrupted.run(context, checks);

    expect(checks.unobserved.join()).toMatch(/killed twice.*never seen cordoned|never seen cordoned.*killed twice/);
    expect([checks.list.filter(({ ok }) => !ok), world.trust.cp1]).toEqual([[], ['old']]);
  });

  it('misses nothing in a correct run', async () => {
    const checks = createChecks();

    await interrupted.run(aLane(resuming()).context, checks);

    expect(checks.unobserved).toEqual([]);
  });

  it.each([
    ['never changed', async () => ['old'], 'it was never seen changed'],
    ['cannot be read', (reads) => (reads > 3 ? Promise.reject(new Error('denied')) : ['old']), 'it could not be read'],
  ])('does not call a ca.crt restored that %s', async (_name, read, why) => {
    const { context } = aLane(resuming());
    const checks = createChecks();
    let reads = 0;

    await interrupted.run(
      { ...context, readings: { ...context.readings, etcdTrustFile: async () => read(++reads) } },
      checks,
    );

    expect(checks.unobserved).toContain(`ca.crt of cp1 is restored (${why})`);
  });

  it('fails if the node keeps its boot ID', async () => {
    const { context } = aLane(resuming());

    expect(await failures({ ...context, readings: { ...context.readings, bootId: async () => 'same' } })).toEqual([
      'the node rebooted once, or twice if the first request did arrive',
    ]);
  });

  it('kills the controller twice if a controller runs the rotation', async () => {
    let kills = 0;
    const { context } = aLane(resuming(), { controller: { kill: async () => void kills++ } });

    expect([await failures(context), kills]).toEqual([[], 2]);
  });

  it('is skipped if there is no command to kill the controller', async () => {
    await expect(failures(aLane(resuming(), { controller: { kill: undefined } }).context)).rejects.toThrow(NotDone);
  });

  it('stops watching the cluster if the command to kill the controller fails', async () => {
    const { context, world } = aLane(resuming(), { controller: { kill: () => Promise.reject(new Error('no pod')) } });

    await expect(failures(context)).rejects.toThrow('no pod');

    const turns = context.clock
      .sleep(0)
      .then(() => context.clock.sleep(0))
      .then(() => context.clock.sleep(0));
    expect(await Promise.race([world.looks(1).then(() => 'polled'), turns.then(() => 'quiet')])).toBe('quiet');
  });

  it.each([
    [{ abortCode: 4, keepsNewCa: true }, 'the paused rotation can be aborted'],
    [{ left: 'InProgress' }, 'no operation is left'],
    [{ keepsNewCa: true }, 'ca.crt of cp1 is restored'],
  ])('fails one check for an abort with %o', async (behaviour, expected) => {
    expect(await failures(aLane(resuming(behaviour)).context)).toEqual([expected]);
  });
});
