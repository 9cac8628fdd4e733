import { expect, it } from 'vitest';
import { API_VERSION, pendingStatus, ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import type { OperationResource, TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import { nextOperation } from './order.ts';

const STATES = {
  new: {},
  reused: { reason: 'NameReused' },
  running: { phase: 'InProgress', stage: 'Accepting' },
  leak: {},
  refused: { reason: 'SourceRefused' },
  declared: { reason: 'KeySharedWithPair' },
  blockedCa: { phase: 'Paused' },
  pausedCa: { phase: 'Paused', reason: 'PausedByUser' },
  storedCa: { phase: 'Paused', caRotation: { certificates: [{}] } },
  blockedLate: { phase: 'Paused', stage: 'Accepting', keyRotation: {} },
  aside: { phase: 'Paused', keyRotation: {} },
  deleted: { phase: 'Paused', keyRotation: {} },
};

function anOperation(state: keyof typeof STATES, index: number) {
  const [name, time] = ['abc'[index], '2026-01-01T00:00:00Z'];
  return {
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: {
      ...{ name, uid: name, namespace: 'n', generation: 1, resourceVersion: '1', creationTimestamp: time },
      finalizers: [ROTATION_FINALIZER],
      ...(state === 'deleted' && { deletionTimestamp: time }),
    },
    spec: {
      clusterRef: { name: 'prod' },
      ...(state === 'leak' ? { type: 'rotation', rotation: { compromised: true } } : { type: 'key-rotation' }),
      paused: false,
      restartWorkloads: 'Never',
      previousBundle: 'Archive',
    },
    status: { ...pendingStatus(), ...STATES[state] },
  } as OperationResource;
}

it.each([
  [['new', 'new'], {}, 'a'],
  [['reused', 'new'], {}, 'b'],
  [['new', 'leak'], {}, 'b'],
  [['running', 'leak'], {}, 'a'],
  [['blockedCa', 'new', 'leak'], {}, 'c'],
  [['refused', 'new'], {}, 'b'],
  [['refused', 'aside'], { last: 'a' }, 'b'],
  [['refused', 'aside'], { last: 'b' }, 'a'],
  [['declared'], {}, undefined],
  [['blockedCa', 'new'], {}, 'b'],
  [['pausedCa', 'new'], {}, 'b'],
  [['storedCa', 'new'], {}, 'a'],
  [['blockedLate', 'new'], {}, 'a'],
  [['aside', 'new'], {}, 'b'],
  [['aside', 'aside', 'new'], { keyOwner: 'b' }, 'b'],
  [['aside', 'running'], { keyOwner: 'a' }, 'b'],
  [['deleted', 'running'], {}, 'b'],
  [['deleted', 'new'], {}, 'a'],
  [['aside', 'aside', 'aside'], { last: 'b' }, 'c'],
  [['aside', 'aside', 'aside'], { last: 'c' }, 'a'],
] as const)(
  "picks the next operation to run from a cluster's queue (states of a, b, …: %j, scheduler state: %j, next: %s)",
  (states, turns, expected) => {
    const next = nextOperation(states.map(anOperation), { metadata: {} } as TalosCluster, [], turns);

    expect(next?.metadata.name).toBe(expected);
  },
);
