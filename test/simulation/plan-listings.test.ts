import { expect, it } from 'vitest';
import { aDesk } from './applications/desk.ts';
import { podsToGiveUp } from './applications/printed.ts';
import { aCluster } from './sample/cli-cluster.ts';

const emptyDirs = [{ name: 'data', holds: 'file' }] as const;

it.each([
  [5, 0],
  [5, 1_000],
  [20, 1_000],
])('a plan for 500 nodes lists once for each of %i single pods, beside %i replicas', async (singles, replicas) => {
  const { world, ichor } = await aCluster(3, { workers: 497 });
  const { workloads } = world.kubernetes;
  for (let index = 0; index < singles; index += 1) workloads.add(world, { name: `single-${index}`, emptyDirs });
  workloads.add(world, { name: 'many', replicas, emptyDirs });

  const { stdout, stderr } = await ichor('cluster rotate --all --dry-run --restart-policy rolling');

  expect(world.listings, stderr + stdout).toHaveLength(singles);
});

it('a plan lists three pods of a large StatefulSet, and asks about all those on a node that reboots', async () => {
  const desk = await aDesk('1+2', [{ kind: 'StatefulSet', isParallel: true, replicas: 30, hasRole: true, emptyDirs }]);

  const { text } = await desk.ichor('cluster rotate --all --dry-run');

  expect(desk.site.world.listings, text).toHaveLength(3);
  const onPlane = desk.apps[0].pods.filter(({ node }) => node === 'cp1');
  expect(onPlane.length).toBeGreaterThan(3);
  expect(new Set(podsToGiveUp(desk.site, text))).toEqual(new Set(onPlane));
});
