import { expect, it } from 'vitest';
import { aLane } from '../../../test/builders/lane.ts';
import { createChecks } from '../checks.ts';
import { etcd } from './etcd.ts';

const FILES = { Accepting: ['old', 'new'], Issuing: ['new', 'old'], Dropping: ['new'] };

/**
 * Runs the step against a rotation whose audit log is always right, and whose nodes do what the arguments say. Each
 * poll outlasts the rotation, as on a busy node, so a state is seen only while the rotation is paused.
 */
async function verdicts({ files = {}, asked = ['Accepting', 'Dropping'], ignored = [], heeds = true, change } = {}) {
  const over = Promise.withResolvers();
  let isRunning = false;
  const { context, world } = aLane(async () => {
    isRunning = true;
    for (const [stage, trust] of Object.entries({ ...FILES, ...files })) {
      for (const machine of ['cp1', 'cp2', 'cp3']) {
        await world.effect({ stage, effect: 'apply-config', machine }, () => {
          world.trust[machine] = machine === 'cp2' ? trust : FILES[stage];
        });
        if (heeds) await world.held();
      }
      for (const machine of asked.includes(stage) ? ['cp1', 'cp2', 'cp3'] : []) {
        await world.effect({ stage, effect: 'reboot', machine }, () => {
          if (machine !== 'cp2' || !ignored.includes(stage)) world.boots[machine] += 1;
        });
      }
    }
    over.resolve();
    return 0;
  });
  const readings = { ...context.readings, nodeMetrics: async () => void (isRunning && (await over.promise)) };
  const lane = { ...context, readings };
  change?.(lane, world);
  const checks = createChecks();
  await etcd.run(lane, checks);
  const failed = checks.list.filter(({ ok }) => !ok).map(({ what, found }) => `${what} (${found})`);
  return { failed, missed: checks.unobserved, paused: world.paused };
}

const refuse = () => Promise.reject(new Error('timeout'));

it.each([[['Accepting', 'Dropping']], [['Accepting', 'Issuing', 'Dropping']]])(
  'passes a rotation with reboots in %j that no poll sees',
  async (asked) => {
    expect(await verdicts({ asked })).toEqual({ failed: [], missed: [], paused: false });
  },
);

it.each([
  ['changes only in Dropping', { Accepting: ['old'], Issuing: ['old'] }],
  ['goes straight to the new CA', { Accepting: ['new'], Issuing: ['new'] }],
  ['keeps its order in Issuing', { Issuing: ['old', 'new'] }],
  ['lists the new CA first in Accepting', { Accepting: ['new', 'old'] }],
  ['has a foreign CA', { Accepting: ['old', 'other'] }],
  ['keeps the old CA', { Dropping: ['new', 'old'] }],
  ['never changes', { Accepting: ['old'], Issuing: ['old'], Dropping: ['old'] }],
])('fails a ca.crt that %s', async (_name, files) => {
  const { failed, paused } = await verdicts({ files });

  expect([failed.filter((what) => what.startsWith('ca.crt')), paused]).toEqual([
    [expect.stringMatching(/^ca.crt of cp2/)],
    false,
  ]);
});

it.each(['Accepting', 'Issuing', 'Dropping'])('fails a node that ignores its reboot in %s', async (stage) => {
  expect((await verdicts({ asked: Object.keys(FILES), ignored: [stage] })).failed).toEqual([
    expect.stringMatching(new RegExp(`^cp2 rebooted.*3 requested, 2 observed.*${stage}`)),
  ]);
});

it('fails if etcd does not get a certificate from the new CA in Issuing', async () => {
  const { failed } = await verdicts({ change: (_lane, world) => Object.assign(world, { leafByFirst: false }) });

  expect(failed).toEqual(Array(3).fill(expect.stringMatching(/is healthy in Issuing/)));
});

it('neither passes nor fails the files and reboots of a rotation that outruns its pauses', async () => {
  const { failed, missed } = await verdicts({ heeds: false });

  expect(failed).toEqual([]);
  expect(missed).toContainEqual(expect.stringMatching(/^ca.crt of cp1.*not read in Accepting and Issuing/));
  expect(missed).toContainEqual(expect.stringMatching(/^cp1 rebooted.*2 requested, 1 observed/));
});

it.each([
  ['nodes', /^at most one Node is cordoned/],
  ['etcdMembers', /^no etcd loses a member/],
  ['etcdTrustFile', /^ca.crt of cp1/],
  ['bootId', /^no worker rebooted/],
])('does not pass a check whose reading %s never succeeds', async (reading, what) => {
  const { missed } = await verdicts({ change: ({ readings }) => Object.assign(readings, { [reading]: refuse }) });

  expect(missed).toContainEqual(expect.stringMatching(what));
});

it('resumes the rotation although the store fails at times', async () => {
  function change(lane) {
    const { setPaused } = lane;
    let calls = 0;
    lane.setPaused = (name, paused) => (!paused && calls++ % 2 === 0 ? refuse() : setPaused(name, paused));
  }

  expect(await verdicts({ change })).toEqual({ failed: [], missed: [], paused: false });
});

it('resumes the rotation after Ctrl-C, so that it is not left paused', async () => {
  const ctrlC = new AbortController();
  const calls = [];
  function change(lane) {
    lane.interrupted = ctrlC.signal;
    lane.setPaused = async (_name, paused) => ctrlC.abort(void calls.push(paused));
  }

  await expect(verdicts({ change })).rejects.toThrow(/aborted/);

  expect(calls).toEqual([true, false]);
});
