import { describe, expect, it } from 'vitest';
import { type OperationStatus, pendingStatus } from '../../../api/v1alpha1/index.ts';
import { proxyNote } from '../../../pkg/net/index.ts';
import { anObservation } from '../../../test/builders/rotation.ts';
import { blockedBy } from '../../rotation/decision.ts';
import { isNews, statusOf } from './report.ts';

describe('the status of an operation while a drain is retried', () => {
  const reason = 'DrainingControlPlane';
  const remedies = [{ description: 'Relax the budget.' }];
  function statusAfter(phase, decision) {
    const observation = anObservation({ targets: ['etcd'], stage: 'Accepting' });
    const status = { ...observation.operation.status, phase, reason, message: 'cp1: 2 pods to evict', remedies };
    return statusOf({
      operation: { ...observation.operation, status },
      decision: { kind: 'act', effect: { kind: 'drain', machine: 'cp1' }, reason, message: 'cp1: 1 pod', ...decision },
      observation,
      patch: undefined,
    });
  }

  it('stays blocked and keeps its remedies if the drain had already blocked the operation, even with a new message', () => {
    expect(statusAfter('Paused', { isRetry: true })).toMatchObject({ phase: 'Paused', remedies });
  });

  it.each([
    ['the drain is not late', 'Paused', {}],
    ['the operation was not blocked before', 'InProgress', { isRetry: true }],
    ['the operation was blocked for another reason', 'Paused', { isRetry: true, reason: 'EvacuationHookRefused' }],
  ])('has the phase InProgress and no remedies if %s', (_when, phase, decision) => {
    const status = statusAfter(phase, decision);

    expect([status.phase, status.remedies]).toEqual(['InProgress', undefined]);
  });
});

describe("comparing an operation's new status with the stored status", () => {
  const status: OperationStatus = {
    ...pendingStatus(),
    message: 'waiting for 12 s',
    conditions: [
      {
        type: 'CARotation',
        status: 'Unknown',
        reason: 'Starting',
        message: 'for 12 s',
        lastTransitionTime: '2026-11-05T12:00:00Z',
      },
    ],
  };
  const [condition] = status.conditions as [OperationStatus['conditions'][number]];
  const reread = (value: OperationStatus): OperationStatus => JSON.parse(JSON.stringify(value));

  it('requires no write if the two are equal copies', () => {
    expect(isNews(reread(status), status)).toBe(false);
  });

  it('requires no write if only a number of seconds in a message changed', () => {
    const later = { ...status, message: 'waiting for 9 s', conditions: [{ ...condition, message: 'for 9 s' }] };

    expect(isNews(status, later)).toBe(false);
  });

  it('requires no write if a field is undefined in one status and absent from the other', () => {
    const named = { ...status, completedAt: undefined } as unknown as OperationStatus;

    expect(isNews(status, named)).toBe(false);
    expect(isNews(named, status)).toBe(false);
  });

  it.each<[string, Partial<OperationStatus>]>([
    ['another reason', { reason: 'PausedByUser' }],
    ['another message', { message: 'waiting for cp1' }],
    ['a removed condition', { conditions: [] }],
    ['an added condition', { conditions: [condition, { ...condition, type: 'DeletionHeld' }] }],
    ['another condition', { conditions: [{ ...condition, status: 'True' }] }],
    ['a new field', { completedAt: '2026-11-05T12:00:00Z' }],
    ['a changed nested field', { caRotation: { ...status.caRotation, etcdDraining: 'cp1' } }],
  ])('requires a write for a real difference, such as %s', (_what, change) => {
    expect(isNews(status, { ...status, ...change })).toBe(true);
    expect(isNews({ ...status, ...change }, status)).toBe(true);
  });
});

it('keeps the first entry of each stage in a full history, and otherwise the newest', () => {
  const observation = anObservation();
  let { operation } = observation;
  const messages = (stage: string) => Array.from({ length: 60 }, (_, index) => `${stage} ${index}`);
  for (const stage of ['Accepting', 'Issuing', 'Dropping'] as const) {
    for (const message of messages(stage)) {
      const decision = { kind: 'act', effect: { kind: 'update-status' }, reason: 'StageProved', message } as const;
      operation = { ...operation, status: statusOf({ operation, observation, decision, stage, patch: undefined }) };
    }
  }

  expect(operation.status.history.map(({ message }) => message)).toEqual([
    'Accepting 0',
    'Issuing 0',
    'Dropping 0',
    ...messages('Dropping').slice(-47),
  ]);
});

it('begins the remedies of a block with a proxy that refuses, and with the field that names it', () => {
  const observation = anObservation({ stage: 'Accepting' });
  const note = proxyNote({ proxy: 'http://alice:hunter2@bastion:3128', proxySource: 'spec.proxyUrl' });
  const message = `proxy bastion:3128 did not connect to 10.0.0.1:50000: HTTP 403${note}`;
  const decision = blockedBy({ reason: 'MachineListIncomplete', message });

  const { remedies } = statusOf({ operation: observation.operation, decision, observation, patch: undefined });

  expect(remedies[0].description).toMatch(/^Check that the proxy .* http:\/\/bastion:3128 from spec\.proxyUrl\. /);
});
