import { describe, expect, it } from 'vitest';
import { createFaults } from '../../../internal/lab/faults.ts';
import { readFinishedAbort } from '../../../internal/operations/finished-abort.ts';
import { openQuickStore } from '../journeys/quick-store.ts';
import { aCaCluster } from './ca-cluster.ts';
import { aCluster, exited } from './cli-cluster.ts';

describe('a leak response that cannot rotate every secret', () => {
  it.each([
    ['a cordon', 3, ({ node }) => Object.assign(node, { unschedulable: true }), 'kubectl uncordon cp2'],
    ['an even number of control planes', 2, () => undefined, 'Add a control plane'],
    [
      'a lost time server',
      3,
      ({ hardware }) => Object.assign(hardware, { timeServers: { 'time.example': false } }),
      'Fix NTP',
    ],
  ])('gives the cure for %s first, and says what stays leaked', async (_, planes, spoil, cure) => {
    const { world, ichor } = await aCluster(planes);
    spoil(world.find('cp2'));
    const inOrder = new RegExp(`${cure}.*other secrets.*stays leaked: \\w`, 's');

    const { blocked } = JSON.parse(
      exited(await ichor('cluster rotate --all --compromised --dry-run -o json'), 'refused'),
    );
    const refused = await ichor('cluster rotate --all --compromised --yes');
    const { next } = JSON.parse((await ichor('cluster status -o json')).stdout);

    expect(blocked.remedies.map(({ description }) => description).join()).toMatch(inOrder);
    exited(refused, 'refused');
    expect(refused.stderr).toMatch(inOrder);
    expect(next).toMatchObject({ description: expect.stringMatching(inOrder), action: 'run' });
    expect(next.args).toContain(blocked.possible.join());
  });

  it('gives the cure for KubeSpan first, and does not let a slow cure delay the other secrets', async () => {
    const { ichor } = await aCluster(3, { kubeSpan: true });

    const { blocked } = JSON.parse(
      exited(await ichor('cluster rotate --all --compromised --dry-run -o json'), 'refused'),
    );

    expect(blocked.remedies.map(({ description }) => description)).toEqual([
      expect.stringContaining('--accept-mesh-interruption'),
      expect.stringMatching(/stays leaked: cluster-identity\. If the fix takes time, rotate the other secrets now/),
    ]);
  });

  it('gives a cure once, although etcd and KubeSpan both need it', async () => {
    const { stderr } = await (await aCluster(2, { kubeSpan: true })).ichor('cluster rotate --all --compromised --yes');

    expect(stderr.match(/Add a control plane/g)).toHaveLength(1);
  });

  it('is the only rotation whose refusal speaks of a leak', async () => {
    const { stderr } = await (await aCluster(2)).ichor('cluster rotate --all --yes');

    expect(stderr).toContain('Add a control plane');
    expect(stderr).not.toContain('leak');
  });
});

it('explain begins with the route, and removes no node, if no node answers', async () => {
  const { world, run } = await aCaCluster(1);
  exited(await run('cluster rotate --only talos --yes'), 'handoff');
  exited(await run('cluster credentials --acknowledge --yes'));
  createFaults(world).start('cut-off', 'cp1');

  const { advice } = JSON.parse(exited(await run('operation explain -o json')));

  expect(advice).toMatch(/^Check the route, VPN or proxy/);
  expect(advice).not.toContain('remove');
});

it.each([
  ['talos', []],
  ['talos,etcd', ['config apply']],
])('a finished abort of %s leaves the commands %j, as the status does', async (targets, commands) => {
  const { run, path } = await aCaCluster(1);
  exited(await run(`cluster rotate --only ${targets} --yes`), 'handoff');
  const store = await openQuickStore({ directory: path });
  const [{ metadata }] = await store.listOperations();
  await run('operation abort --yes');

  const { steps } = await readFinishedAbort(store, metadata.name);

  // Only the abort knows that clients may have taken the credentials of the hand-off.
  expect(steps.map(({ command }) => command)).toEqual(['cluster credentials', ...commands]);
  expect(JSON.parse((await run('cluster status -o json')).stdout).next?.args.join(' ')).toBe(commands[0]);
});
