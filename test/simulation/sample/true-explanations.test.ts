import { expect, it } from 'vitest';
import { stopEtcd } from '../../../internal/simulator/disturbances.ts';
import { aCaCluster } from './ca-cluster.ts';

/** A rotation of the Kubernetes CA whose process stopped as soon as it had changed `node`. */
async function stoppedAfter(node, options = '') {
  const cluster = await aCaCluster(3, { workers: 1 });
  const { world, run, ichor } = cluster;
  const machine = world.find(node);
  await run(`cluster rotate --only kubernetes --yes ${options}`.trim(), () => machine.config !== machine.born);
  return { ...cluster, json: async (command) => JSON.parse((await ichor(`${command} -o json`)).stdout) };
}

it.each(['cp1', 'cp3'])('explain names a crashed etcd on %s at once, and no fault before', async (node) => {
  const { world, json, sleep } = await stoppedAfter('cp1');
  expect((await json('operation explain')).advice).not.toContain('No restart explains');

  stopEtcd(world, world.find(node));
  await sleep(5_000);

  expect((await json('operation explain')).advice).toMatch(new RegExp(`^etcd on ${node} is not running`));
});

it.each([
  ['needed', false],
  ['system', false],
  ['rolling', false],
  ['never', true],
])('in Accepting, the status lists DNS only if Ichor will not restart it (%s)', async (policy, isListed) => {
  const { json } = await stoppedAfter('w1', `--restart-policy ${policy}`);

  const { operation, staleWorkloads } = await json('cluster status');

  expect(operation.stage).toBe('Accepting');
  expect(JSON.stringify(staleWorkloads ?? '').includes('coredns')).toBe(isListed);
});

it('an abort promises no later stage, and asks for no restart', async () => {
  const { world, run, json } = await stoppedAfter('w1', '--restart-policy never');
  const cp1 = world.find('cp1');
  const { config } = cp1;

  await run('operation abort --yes', () => cp1.config !== config);

  expect(await json('operation explain')).toMatchObject({ state: 'waiting', next: [] });
  expect((await json('cluster status')).staleWorkloads).toBeUndefined();
});
