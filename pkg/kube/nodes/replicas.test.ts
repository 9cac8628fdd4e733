import { expect, it } from 'vitest';
import { readReplicas } from './replicas.ts';

const DELETED = Date.parse('2027-01-01T09:00:00Z');
const at = (seconds: number): string => new Date(DELETED + seconds * 1_000).toISOString();
const aPod = (createdAt: number, more = {}) => ({ metadata: { creationTimestamp: at(createdAt), ...more }, spec: {} });

it.each([
  ['has no successor', [-900, -900], 3],
  ['has no successor, while another replica moved later', [-900, 200], 3],
  ['has a successor beside it', [-900, -900, 2], 3],
])('counts the replicas of a kind without a scale, if a terminating pod %s', async (_what, created, size) => {
  const leaving = [aPod(-900, { deletionTimestamp: at(30), deletionGracePeriodSeconds: 30 })];
  const members = { owner: 'apps/Other/Database/db', kind: 'Other', pods: created.map((each) => aPod(each)), leaving };

  const replicas = await readReplicas(undefined, members, { node: 'cp1', now: DELETED, isTied: async () => false });

  expect(replicas.size).toBe(size);
});
