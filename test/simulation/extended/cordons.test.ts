import { expect, it } from 'vitest';
import { TimedOut } from '../../../internal/operations/timed-out.ts';
import { BRISK } from '../../../internal/simulator/index.ts';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { exited } from '../sample/cli-cluster.ts';

const ROTATE = 'cluster rotate --only etcd,service-account';
const SLOW_REBOOT = { timing: { ...BRISK, shutdown: [120_000, 120_000] } };

const cordonedIn = (world) => world.planes().find(({ node }) => node.unschedulable)?.name;

it.each([
  ['operation resume', `${ROTATE} --yes`],
  ['cluster status', `${ROTATE} --yes --drain-timeout 9m`],
  ['cluster status', ROTATE],
])('unattended runs that stop in a drain cordon twice, and again after "%s" and "%s"', async (first, then) => {
  const { run, ichor, world, read } = await aCaCluster(3, {}, { answers: [true] });
  const cordons = () => read('audit.jsonl').match(/"effect":"cordon".*"outcome":"ok"/g).length;
  async function cordonsAfter(line: string) {
    const end = world.clock.now() + 300_000;
    const printed = exited(await run(line, () => cordonedIn(world) || world.clock.now() > end), 'detached');
    expect(printed).toContain('Stopped safely.');
    expect(cordonedIn(world)).toBeUndefined();
    return cordons();
  }

  for (const count of [1, 2, 2]) expect(await cordonsAfter(`${ROTATE} --yes`)).toBe(count);
  exited(await ichor(first));
  expect(await cordonsAfter(then)).toBe(3);
});

it('names the node that Ctrl-C in a slow reboot leaves cordoned, and so does the status', async () => {
  const { run, ichor, world } = await aCaCluster(3, SLOW_REBOOT);

  const stopped = exited(
    await run(`${ROTATE} --yes`, () => world.planes().some((each) => each.isRebooting)),
    'detached',
  );

  expect(stopped).toContain(`Stopped while ${cordonedIn(world)} is cordoned, so`);
  expect(stopped).not.toContain('safely');
  expect(exited(await ichor('cluster status'))).toMatch(new RegExp(`^${cordonedIn(world)} .*Ready,Cordoned`, 'm'));
  expect(JSON.parse(exited(await ichor('cluster status -o json')))).not.toHaveProperty('cordoned');
});

it('a timeout waits for that reboot, and begins no other', async () => {
  const { ichor, world } = await aCaCluster(3, SLOW_REBOOT);
  const limit = new AbortController();
  const check = () =>
    world.planes().some((each) => each.isRebooting) ? limit.abort(new TimedOut()) : world.clock.schedule(250, check);
  check();

  expect(exited(await ichor(`${ROTATE} --yes`, undefined, limit.signal), 'detached')).toContain('Stopped safely');
  expect(cordonedIn(world)).toBeUndefined();
  expect(
    world
      .planes()
      .map(({ boot }) => boot)
      .sort(),
  ).toEqual([1, 1, 2]);
});

it.each(['0s', '25h', '5'])('refuses --drain-timeout %s', async (given) => {
  const { ichor } = await aCaCluster(1);
  expect(await ichor(`${ROTATE} --drain-timeout ${given}`)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--drain-timeout'),
  });
});

it('leaves out an excluded worker that would need a drain', async () => {
  const { run, world, read } = await aCaCluster(1, { workers: 2, talosVersion: '1.13.9', shape: 'legacy' });
  const { name } = world.machines().at(-1);

  await run(`cluster rotate --only talos-token --yes --exclude-node ${name}`);

  expect(read('audit.jsonl')).toContain(`going on without ${name}`);
  expect(read('audit.jsonl')).toContain('"effect":"complete"');
  expect(read('audit.jsonl')).not.toContain(`${name}: cordoning`);
});

it('an unexpected error in a drain leaves no cordon', async () => {
  const { ichor, world } = await aCaCluster(3);
  const { run } = world.clock;
  world.clock.run = (work) => {
    if (!cordonedIn(world)) return run(work);
    world.clock.run = run;
    throw new Error('unexpected');
  };

  expect((await ichor(`${ROTATE} --yes`)).code).toBe(1);
  expect(cordonedIn(world)).toBeUndefined();
});
