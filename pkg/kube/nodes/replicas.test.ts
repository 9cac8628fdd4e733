import { expect, it } from 'vitest';
import { readReplicas } from './replicas.ts';

// Times are in seconds since the rotation began.
const STARTED = Date.parse('2027-01-01T09:00:00Z');
const OLD = -90_000;
const at = (seconds: number): string => new Date(STARTED + seconds * 1_000).toISOString();
const aPod = (createdAt: number) => ({ metadata: { creationTimestamp: at(createdAt) }, spec: {} });

function hanging(deletedAt: number, createdAt = OLD) {
  const deletion = { name: 'db-old', deletionTimestamp: at(deletedAt + 30), deletionGracePeriodSeconds: 30 };
  return { metadata: { ...aPod(createdAt).metadata, ...deletion }, spec: {} };
}

function ended(endedAt: number, { deletedAt = endedAt - 2, isEvicted = false } = {}) {
  const containerStatuses = [{ state: { terminated: { finishedAt: at(endedAt) } } }];
  const conditions = isEvicted ? [{ type: 'DisruptionTarget', status: 'True' }] : [];
  return { ...hanging(deletedAt), status: { phase: 'Succeeded', containerStatuses, conditions } };
}

const EVICTED = ended(-600, { isEvicted: true });

it.each([
  ['has no successor', [hanging(0)], [OLD, OLD], 1],
  ['has no successor, while another replica moved later', [hanging(0)], [OLD, 200], 1],
  ['has a successor beside it', [hanging(0)], [OLD, OLD, 2], 0],
  ['has a successor that has left too', [hanging(0), hanging(500, 2)], [OLD, OLD, 502], 0],
  ['left with another, and only one has a successor', [hanging(0), hanging(0)], [OLD, 2], 1],
  ['has hung since before the rotation', [hanging(-600)], [OLD, OLD], 1],
  ['ended during the rotation', [ended(10)], [OLD, OLD], 1],
  ['ended before the rotation', [ended(-600)], [OLD, OLD, OLD], 0],
  ['ended before the rotation, and was deleted during it', [ended(-600, { deletedAt: 10 })], [OLD, OLD, OLD], 0],
  ['ended before the rotation, and may be the third of three', [ended(-600)], [OLD, OLD], 1],
  ['ended before the rotation, and got a successor later', [ended(-600)], [OLD, -300], 0],
  ['ended before the rotation, beside a single replica', [ended(-600)], [OLD], 0],
  ['was evicted before the rotation, and has no successor', [EVICTED], [OLD, OLD], 1],
  ['was evicted before the rotation, and got a successor later', [EVICTED], [OLD, OLD, -300], 0],
])(
  'counts the replicas of a kind without a scale, if a terminating pod %s',
  async (_what, leaving, created, vacant) => {
    const members = {
      owner: 'apps/Other/Database/db',
      kind: 'Other',
      pods: created.map((each) => aPod(each)),
      leaving,
    };
    const viewpoint = { node: 'cp1', now: STARTED + 900_000, startedAt: STARTED, isTied: async () => false };

    const { size, vacancies = [] } = await readReplicas(undefined, members, viewpoint);

    expect([size, vacancies]).toEqual([created.length + vacant, Array(vacant).fill('db-old')]);
  },
);
