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

it.each([
  ['InProgress', 'AwaitingCredentials', 'Abandoning'],
  ['Paused', 'PausedByUser', 'Abandoning'],
  ['Paused', 'EtcdAlarm', 'Blocked'],
])('drops the advice of %s %s from an abort until the engine has seen it', (phase, reason, state) => {
  const remedies = [{ action: 'run', description: 'Continue.' }];
  const aborted = anOperation({ stage: 'Accepting', deleted: true });
  const marked = { ...aborted, metadata: { ...aborted.metadata, generation: 2 } };
  const given = (observedGeneration: number) =>
    operationStanding(withStatus(marked, { phase, reason, remedies, observedGeneration }));

  expect(given(1)).toMatchObject({ state: 'Abandoning', reason: 'Abandoning', advice: '', remedies: [] });
  expect(given(2)).toMatchObject({ state, reason, remedies });
});

describe('an operation that no process runs', () => {
  const stop = { message: 'No process is running this operation.', advice: 'Resume it.' };
  const waiting = anOperation({ stage: 'AwaitingCredentials', annotations: { [HANDOFF_ANNOTATION]: '' } });
  const annotations = { [HANDOFF_ANNOTATION]: handoffToken(waiting.status.caRotation) };

  it.each(['AwaitingCredentials', 'StageProved'])('asks for its hand-off, if it was left there in %s', (reason) => {
    expect(operationStanding(withStatus(waiting, { reason, message: 'cp2 is unreachable' }), stop)).toMatchObject({
      state: 'ActionRequired',
      reason: 'AwaitingCredentials',
      message: expect.stringMatching(/continues when you complete the hand-off$/),
    });
  });

  it.each([
    ['is not at the hand-off', anOperation({ stage: 'Accepting' })],
    ['has had its hand-off', { ...waiting, metadata: { ...waiting.metadata, annotations } }],
    ['is being aborted', anOperation({ stage: 'AwaitingCredentials', deleted: true })],
    ['is blocked', withStatus(waiting, { phase: 'Paused', reason: 'EtcdAlarm' })],
  ])('is to be resumed if it %s', (_, operation) => {
    expect(operationStanding(operation, stop)).toMatchObject({ state: 'Stopped', ...stop });
  });
});

describe('a pause that the status does not show', () => {
  const paused = { state: 'Paused', reason: 'PausedByUser' };

  it.each(['ApplyingConfiguration', 'MachineUnknown', 'AwaitingCredentials'])('replaces the step %s', (reason) => {
    const operation = withStatus(anOperation({ paused: true }), { reason, message: 'waiting for cp2' });

    expect(operationStanding(operation)).toEqual({
      ...paused,
      message: 'paused; nothing more changes until you resume',
      advice: expect.stringContaining('ichor operation resume'),
      remedies: [expect.objectContaining({ args: ['operation', 'resume'] })],
    });
  });

  it('names a reboot that is not over', () => {
    const rebooting = anOperation({ paused: true, status: { etcdRebooting: 'cp2' } });

    expect(operationStanding(withStatus(rebooting, { message: 'waiting for cp2 to boot' }))).toMatchObject({
      ...paused,
      message: 'paused; the reboot of cp2 is not over: waiting for cp2 to boot',
    });
  });

  it('keeps the remedies of a block', () => {
    const remedies = [{ action: 'power-on', description: 'Power on cp2.' }];
    const block = { phase: 'Paused', reason: 'RebootOverdue', message: 'cp2 is late', remedies };

    expect(operationStanding(withStatus(anOperation({ paused: true }), block))).toMatchObject({
      ...paused,
      message: 'paused; cp2 is late',
      remedies,
    });
  });
});
