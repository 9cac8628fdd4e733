import { expect, it, vi } from 'vitest';
import { aNode } from '../../../test/builders/kube-objects.ts';
import { sized } from '../../../test/builders/replicas.ts';
import { KubeError } from '../transport/errors.ts';
import { createRoomReader } from './room.ts';

const nodesOf = (count) =>
  Array.from({ length: count }, (_, at) => aNode(`w${at}`, { status: { allocatable: { memory: '8Gi', pods: '9' } } }));
const podsOf = (sizes, suits = () => true) => sizes.map((size) => ({ ...sized(size), size, suits }));

it.each([
  [[4, 4], 500, [], 1],
  [[5, 5, 3], 500, [], 2],
  [[5, 5, 6, 3], 2, [6], 2],
  [[9], 20, [9], 20],
  [[9], 21, [], 20],
])('pods of %j GiB on %d nodes leave over %j, after %d lists', async (sizes, count, left, lists) => {
  const request = vi.fn(async () => ({ items: [] }));
  const leftOver = createRoomReader({ request });

  for (const _drain of ['first', 'second'])
    expect((await leftOver(podsOf(sizes), nodesOf(count))).map(({ size }) => size)).toEqual(left);
  expect(request).toHaveBeenCalledTimes(lists);
});

it('reads only the nodes that suit a pod', async () => {
  const request = vi.fn(async () => ({ items: [] }));
  const pods = podsOf([5, 5], ({ metadata }) => metadata.name === 'w99');

  expect(await createRoomReader({ request })(pods, nodesOf(100))).toEqual([pods[1]]);
  expect(request).toHaveBeenCalledTimes(1);
});

it('predicts nothing without the size or the pods of a node', async () => {
  const failing = () => Promise.reject(new KubeError({ kind: 'timeout', server: 'cp1', doing: 'list', found: '' }));

  expect(await createRoomReader({ request: failing })(podsOf([9]), nodesOf(1))).toEqual([]);
  expect(await createRoomReader({ request: async () => ({}) })(podsOf([9]), [aNode('w1')])).toEqual([]);
});
