import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { folderOf } from '../support/folder.ts';
import { HAS_PROC } from '../support/host.ts';
import { ownerNow, ownerRuns } from '../support/lock.ts';
import { readResults } from './results.ts';
import { runSteps } from './run-steps.ts';
import type { Step } from './step.ts';

const LIMIT_MS = 45 * 60_000;

async function aRunner() {
  const folder = await folderOf({});
  onTestFinished(() => folder[Symbol.asyncDispose]());
  const at = (name: string) => join(folder.path, name);
  const read = (name: string) => (existsSync(at(name)) ? readFileSync(at(name), 'utf8') : '');
  const stop = new AbortController();
  const removeClusters = vi.fn(async () => undefined);
  const around = {
    results: at('results'),
    commit: async () => 'abc12345',
    anyCommit: false,
    removeClusters,
    signal: stop.signal,
  };
  return {
    around,
    at,
    read,
    stop,
    removeClusters,
    step: (name: string, script = 'true'): Step => ({
      name,
      command: ['sh', '-c', `cd "$0"; printf '${name} ' >>ran; ${script}`, folder.path],
      limitMs: LIMIT_MS,
    }),
    run: (...steps: Step[]) => runSteps(steps, { ...around, say: () => undefined }),
    outcomes: () => [...readResults(at('results')).values()].map(({ name, outcome }) => `${name} ${outcome}`),
  };
}

describe('the nightly runner', () => {
  it('continues after a failure, and next time runs only what has not passed', async () => {
    const { step, run, read, at } = await aRunner();
    const steps = [step('a'), step('b', 'test -e fixed'), step('c')];

    expect(await run(...steps)).toBe(false);
    expect(read('results')).toMatch(/^passed +\d+s abc12345 a\nfailed +\d+s abc12345 b\npassed +\d+s abc12345 c\n$/);
    writeFileSync(at('fixed'), '');
    expect(await run(...steps)).toBe(true);
    expect(await run(...steps)).toBe(true);
    expect(read('ran')).toBe('a b c b ');

    rmSync(at('results'));
    await run(...steps);
    expect(read('ran')).toBe('a b c b a b c ');
  });

  it('runs a step again that passed on another commit', async () => {
    const { step, run, read, at } = await aRunner();
    writeFileSync(at('results'), 'passed 5s 0123abcd a\npassed 5s abc12345 b\n');

    expect(await run(step('a', 'false'), step('b'))).toBe(false);

    expect(read('ran')).toBe('a ');
  });

  it.each(['abc12345-dirty', 'unknown'])('runs a step each time while the commit is %s', async (commit) => {
    const { step, run, read, around } = await aRunner();
    around.commit = async () => commit;

    expect([await run(step('a')), await run(step('a'))]).toEqual([true, true]);

    expect(read('ran')).toBe('a a ');
  });

  it('does not pass on the results of another commit if it is interrupted', async () => {
    const { step, run, at, stop } = await aRunner();
    writeFileSync(at('results'), 'passed 5s 0123abcd a\n');
    stop.abort();

    expect(await run(step('a'))).toBe(false);
  });

  it('resumes on request from pasted results of any commit, and goes by the last line of each step', async () => {
    const { step, run, read, at, outcomes, around } = await aRunner();
    around.anyCommit = true;
    const note = [
      'So far:',
      '```',
      '  passed 5s 0123abcd a\r',
      '- `passed 7s 0123abcd-dirty b`',
      'passed 9s 0123abcd c',
    ];
    writeFileSync(at('results'), [...note, 'timeout 2700s 4567abcd c'].join('\n'));

    expect(await run(step('a'), step('b'), step('c'))).toBe(true);

    expect(read('ran')).toBe('c ');
    expect(outcomes()).toEqual(['a passed', 'b passed', 'c passed']);
  });
});

describe.skipIf(!HAS_PROC)('a step that hangs, with a process in another session', () => {
  async function hanging() {
    const runner = await aRunner();
    const { step, read } = runner;
    const script = `setsid sh -c 'echo $$ $TMPDIR >daemon; exec sleep 600' & sleep 600`;
    const ended = runner.run(step('hangs', script), step('next'));
    onTestFinished(() => runner.stop.abort());
    await expect.poll(() => read('daemon')).toMatch(/\n$/);
    const [pid, directory] = read('daemon').trim().split(' ');
    const daemon = ownerNow('', Number(pid));
    const left = () => ({ process: ownerRuns(daemon), directory: existsSync(directory) });
    expect(left()).toEqual({ process: true, directory: true });
    return { ...runner, ended, left };
  }

  it('fails at its limit and leaves nothing behind, and the next step runs', async () => {
    const timers = vi.spyOn(globalThis, 'setTimeout');
    onTestFinished(() => timers.mockRestore());
    const { ended, left, outcomes, removeClusters } = await hanging();

    const [reachLimit] = timers.mock.calls.find(([, ms]) => ms === LIMIT_MS);
    reachLimit();

    expect(await ended).toBe(false);
    expect(outcomes()).toEqual(['hangs timeout', 'next passed']);
    await expect.poll(left).toEqual({ process: false, directory: false });
    expect(removeClusters).toHaveBeenCalledTimes(2);
  });

  it('gets no result if the run is interrupted, and leaves nothing behind', async () => {
    const { ended, left, outcomes, removeClusters, stop, read } = await hanging();

    stop.abort();

    expect(await ended).toBe(false);
    expect([outcomes(), read('ran')]).toEqual([[], 'hangs ']);
    await expect.poll(left).toEqual({ process: false, directory: false });
    expect(removeClusters).toHaveBeenCalledTimes(1);
  });
});
