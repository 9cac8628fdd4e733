import { describe, expect, it } from 'vitest';
import type { OperationStatus, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { ago, anObservation, anOperation, type ObservationOptions, wasTold } from '../../../test/builders/rotation.ts';
import { decide } from '../decide.ts';
import { explain, wordsFor } from './explain.ts';

function withStatus(operation: TalosOperation, status: Partial<OperationStatus>): TalosOperation {
  return { ...operation, status: { ...operation.status, ...status } };
}

describe('explain, which tells the user the state of a CA rotation,', () => {
  it('reports why and since when the rotation is blocked, with advice and the remaining stages', () => {
    const observation = anObservation({
      stage: 'Dropping',
      targets: ['etcd'],
      except: { cp3: { talos: { etcdService: { running: true, healthy: false } } } },
    });
    const history: OperationStatus['history'] = [
      { time: ago(900), stage: 'Issuing', reason: 'StageProved', message: 'Issuing is verified on every node' },
      { time: ago(300), stage: 'Dropping', reason: 'EtcdNotWhole', message: 'etcd on cp3 is not running' },
      { time: ago(60), stage: 'Dropping', reason: 'EtcdNotWhole', message: 'etcd on cp3 is running but not healthy' },
    ];

    expect(explain(withStatus(observation.operation, { history }), decide(observation))).toEqual({
      operation: 'rotate-1',
      stage: 'Dropping',
      state: 'blocked',
      reason: 'EtcdNotWhole',
      message: 'etcd on cp3 is running but not healthy; expected healthy',
      advice: expect.stringMatching(/^etcd is unhealthy.* talosctl -n NODE service etcd/),
      needsSomebody: true,
      since: '2026-11-05T11:55:00.000Z',
      remedies: [],
      recheckAfterMs: 30_000,
      next: [
        {
          stage: 'Finalizing',
          summary: 'update the bundle, verify the old secrets are refused',
        },
      ],
      history,
    });
  });

  it('describes the action in progress', () => {
    const observation = anObservation({ stands: 'Before' });

    expect(explain(observation.operation, decide(observation))).toMatchObject({
      state: 'acting',
      needsSomebody: false,
      effect: 'update cp1 to the Accepting config',
    });
  });

  it('reports that the hand-off needs the user although nothing is wrong', () => {
    const annotations = { 'ichor.maesh.dev/credentials-handoff': '' };
    const observation = anObservation({ stage: 'AwaitingCredentials', annotations });

    expect(explain(observation.operation, decide(observation))).toMatchObject({
      state: 'waiting',
      needsSomebody: true,
      advice:
        'Complete the hand-off to the new talosconfig and kubeconfig with ichor cluster credentials --acknowledge.',
    });
  });

  it('lists AwaitingCredentials as a next stage only if there are credentials to hand off', () => {
    const names = (targets: ('etcd' | 'talos')[]) =>
      explain(anOperation({ stage: 'Accepting', targets })).next.map(({ stage }) => stage);

    expect(names(['etcd'])).toEqual(['Issuing', 'Dropping', 'Finalizing']);
    expect(names(['talos', 'etcd'])).toEqual(['AwaitingCredentials', 'Issuing', 'Dropping', 'Finalizing']);
  });

  it.each([
    ['InProgress', 'ProvingMachine', 'waiting', false],
    ['Paused', 'EtcdAlarm', 'blocked', true],
    ['Paused', 'PausedByUser', 'waiting', true],
    ['Completed', 'Completed', 'done', false],
  ] as const)('maps the stored phase %s and reason %s to the state %s', (phase, reason, state, needsSomebody) => {
    const operation = withStatus(anOperation(), { phase, reason, message: 'as it was written' });

    expect(explain(operation)).toMatchObject({ state, reason, message: 'as it was written', needsSomebody });
  });

  it('reports the rotation as paused as soon as the spec says so, before the status does', () => {
    const operation = withStatus(anOperation({ paused: true }), {
      phase: 'InProgress',
      reason: 'ProvingMachine',
      message: 'cp2: waiting',
    });

    expect(explain(operation)).toMatchObject({
      state: 'waiting',
      reason: 'PausedByUser',
      message: 'paused; before, ProvingMachine: cp2: waiting',
      advice: 'The operation is paused. Resume it with ichor operation resume.',
      needsSomebody: true,
    });
  });

  it.each([
    ['Paused', 'EtcdAlarm'],
    ['Completed', 'Completed'],
  ] as const)('reports a block or completion even if spec.paused is set (phase %s, reason %s)', (phase, reason) => {
    const operation = withStatus(anOperation({ paused: true }), { phase, reason, message: 'as it was written' });

    expect(explain(operation)).toMatchObject({ reason, message: 'as it was written' });
  });

  it('lists AwaitingCredentials as a next stage if no targets are chosen yet', () => {
    const { next } = explain(anOperation({ stage: 'Pending', targets: [] }));

    expect(next.map(({ stage }) => stage)).toContain('AwaitingCredentials');
  });

  it.each<[string, ObservationOptions]>([
    ['during the rollback', {}],
    ['once the record is gone', { store: { material: undefined } }],
    [
      'while it waits for a restart',
      {
        except: { cp1: { apiServer: 'refused' } },
        status: { applied: [wasTold('cp1', 'Accepting', { appliedAt: ago(5) })] },
      },
    ],
  ])('lists no next stages for an abort, %s', (_when, options) => {
    const observation = anObservation({ deleted: true, ...options });

    expect(explain(observation.operation, decide(observation)).next).toEqual([]);
  });

  it('dates the current state from the last change of stage or reason in the status history', () => {
    const entry = (seconds: number, stage: 'Issuing' | 'Dropping', reason: 'EtcdNotWhole' | 'NodeNotReady') =>
      ({ time: ago(seconds), stage, reason, message: '' }) as const;
    const since = (...history: OperationStatus['history']) =>
      explain(withStatus(anOperation({ stage: 'Dropping' }), { reason: 'EtcdNotWhole', history })).since;

    expect(since(entry(90, 'Issuing', 'EtcdNotWhole'), entry(60, 'Dropping', 'EtcdNotWhole'))).toBe(ago(60));
    expect(since(entry(90, 'Dropping', 'NodeNotReady'), entry(60, 'Dropping', 'EtcdNotWhole'))).toBe(ago(60));
    expect(since(entry(90, 'Dropping', 'EtcdNotWhole'), entry(60, 'Dropping', 'EtcdNotWhole'))).toBe(ago(90));
  });

  it('omits when the current state began if the status history has no entry for that state', () => {
    expect(explain(anOperation())).not.toHaveProperty('since');
  });
});

describe('wordsFor, which tells the user what Ichor does next,', () => {
  it.each([
    [{ kind: 'write-record', targets: ['talos', 'etcd'] }, 'generate new CAs for talos, etcd and store them'],
    [{ kind: 'update-status' }, 'write the status; no node is changed'],
    [{ kind: 'enter-stage', stage: 'Issuing' }, 'enter Issuing'],
    [{ kind: 'apply-configs', machines: ['w2', 'w3'], stage: 'Issuing' }, 'update w2, w3 to the Issuing config'],
    [{ kind: 'apply-config', machine: 'cp1', stage: 'Dropping' }, 'update cp1 to the Dropping config'],
    [
      { kind: 'apply-config', machine: 'w1', stage: 'Dropping', targets: ['kubernetes'] },
      'update w1 to the Dropping config for kubernetes only',
    ],
    [
      { kind: 'apply-configs', machines: ['w1', 'w2'], stage: 'Dropping', targets: ['talos', 'kubernetes'] },
      'update w1, w2 to the Dropping config for talos, kubernetes only',
    ],
    [{ kind: 'revert-config', machine: 'cp1', to: 'Before' }, 'remove the new CAs from cp1'],
    [{ kind: 'evacuate', machine: 'cp1' }, 'run the evacuation hook to move storage off cp1'],
    [{ kind: 'readmit', machine: 'cp1' }, 'run the evacuation hook to move storage back to cp1'],
    [{ kind: 'cordon', machine: 'cp1' }, 'cordon cp1'],
    [{ kind: 'drain', machine: 'cp1' }, 'move pods off cp1'],
    [{ kind: 'forfeit-leadership', machine: 'cp1' }, 'ask cp1 to transfer etcd leadership'],
    [{ kind: 'reboot', machine: 'cp1' }, 'reboot cp1'],
    [{ kind: 'uncordon', machine: 'cp1' }, 'uncordon cp1'],
    [{ kind: 'replace-bundle' }, 'replace secrets.yaml'],
    [
      { kind: 'reset-authentication', uid: 'u' },
      'delete extension-apiserver-authentication so that the API servers recreate it',
    ],
    [{ kind: 'restart-workload', owner: 'default/Deployment/web' }, 'restart default/Deployment/web'],
    [{ kind: 'complete' }, 'remove the rotation record and release the operation'],
    [{ kind: 'abandon', uncordon: [] }, 'remove the rotation record and release the operation'],
    [
      { kind: 'abandon', uncordon: ['cp2', 'cp3'] },
      'uncordon cp2, cp3, remove the rotation record and release the operation',
    ],
  ] as const)('puts the action %j into words', (effect, words) => {
    expect(wordsFor(effect)).toBe(words);
  });
});
