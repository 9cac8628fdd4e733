import { expect, it } from 'vitest';
import { readingOnce } from './read-once.ts';

it('caches a successful Kubernetes read until the next write, and caches nothing while an operation runs', async () => {
  let [calls, isIdle] = [0, true];
  const request = async () => (++calls === 1 ? Promise.reject(new Error('timeout')) : { version: calls });
  const { client } = readingOnce({ client: { request }, management: {} }, () => isIdle);
  const read = async () => (await client.request({ method: 'GET', path: '/secret' })).version;

  await expect(read()).rejects.toThrow('timeout');
  expect([await read(), await read()]).toEqual([2, 2]);
  await client.request({ method: 'PATCH', path: '/secret' });
  expect([await read(), await read()]).toEqual([4, 4]);
  isIdle = false;
  expect([await read(), await read()]).toEqual([5, 6]);
});
