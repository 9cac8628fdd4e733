import { describe, expect, it } from 'vitest';
import {
  HANDOFF_ANNOTATION,
  handoffToken,
  type OperationStatus,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { operationStanding } from './progress.ts';

function withStatus(operation: TalosOperation, status: Partial<OperationStatus>): TalosOperation {
  return { ...operation, status: { ...operation.status, ...status } };
}

describe('operationStanding, which summarises an operation for display', () => {
  it.each([
    ['Paused', anOperation({ paused: true })],
    ['Abandoning', anOperation({ paused: true, deleted: true })],
    ['Running', anOperation({ stage: 'Dropping', deleted: true })],
    ['Running', withStatus(anOperation(), { phase: 'Paused', reason: 'PausedByUser' })],
    ['Blocked', withStatus(anOperation(), { phase: 'Paused', reason: 'EtcdAlarm' })],
    [
      'Refused',
      withStatus(anOperation(), { phase: 'Pending', reason: 'SourceRefused', remedies: [{ action: 'fix' }] }),
    ],
    [
      'Queued',
      withStatus(anOperation(), { phase: 'Pending', reason: 'ForeignOperation', remedies: [{ action: 'fix' }] }),
    ],
    ['Queued', withStatus(anOperation(), { phase: 'Pending', reason: 'CallFailed', remedies: [{ action: 'fix' }] })],
    [
      'ActionRequired',
      withStatus(anOperation({ annotations: { [HANDOFF_ANNOTATION]: '' } }), { reason: 'AwaitingCredentials' }),
    ],
  ])('derives the displayed state %s from a stored operation (case %#)', (state, operation) => {
    expect(operationStanding(operation).state).toBe(state);
  });
});

it('stops asking for an acknowledgement that the engine has not seen yet', () => {
  const remedies = [{ action: 'run', description: 'Acknowledge them.' }];
  const waiting = withStatus(anOperation({ stage: 'AwaitingCredentials' }), {
    reason: 'AwaitingCredentials',
    remedies,
  });
  const given = (token: string) =>
    operationStanding({ ...waiting, metadata: { ...waiting.metadata, annotations: { [HANDOFF_ANNOTATION]: token } } });

  expect(given('of another rotation')).toMatchObject({ state: 'ActionRequired', remedies });
  expect(given(handoffToken(waiting.status.caRotation))).toMatchObject({ state: 'Running', remedies: [] });
});

it.each([
  ['PausedByUser', { paused: true }, { paused: false }, 'Paused', 'the operation was resumed'],
  [
    'WaitingApproval',
    { keyRotation: { targets: ['etcd-encryption'], awaitApproval: true } },
    { keyRotation: { targets: ['etcd-encryption'], awaitApproval: false } },
    'ActionRequired',
    'the new keys are approved',
  ],
])('shows the answer to %s before the engine has seen it', (reason, before, after, state, message) => {
  const remedies = [{ action: 'run', description: 'Continue.' }];
  const given = (spec) => operationStanding(withStatus(anOperation({ spec }), { reason, remedies }));

  expect(given(before)).toMatchObject({ state, remedies });
  expect(given(after)).toMatchObject({ state: 'Running', message, advice: '', remedies: [] });
});
