import { describe, expect, it } from 'vitest';
import { anObservation } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';

const decided = (options) =>
  decide(anObservation({ targets: ['talos', 'etcd'], controlPlanes: 3, workers: 1, ...options }));

describe('a rotation whose stored status shows an earlier stage than the node configs', () => {
  it.each([
    ['Issuing', { stands: 'Issuing' }],
    ['Dropping', { stands: 'Dropping' }],
    ['Issuing', { stands: 'Issuing', except: { cp1: { stands: 'Dropping' } } }],
    ['Dropping', { stands: 'Dropping', except: { cp3: { stands: 'Before' }, w1: { stands: 'Before' } } }],
  ])('skips to the stage that most control planes have reached (%s, nodes %j)', (stage, options) => {
    for (const deleted of [false, true])
      expect(decided({ stage: 'Accepting', deleted, ...options }).effect).toEqual({ kind: 'enter-stage', stage });
  });

  it('does not correct its stage if only a worker and one of three control planes are ahead', () => {
    const except = { cp1: { stands: 'Dropping' }, w1: { stands: 'Dropping' } };

    expect(decided({ stage: 'Issuing', stands: 'Issuing', except }).message).not.toContain('the stored status says');
  });

  it.each(['Pending', 'Accepting', 'AwaitingCredentials'])(
    'refuses an abort in %s if a control plane already issues with the new CAs',
    (stage) => {
      const options = { stage, deleted: true, stands: 'Accepting', except: { cp2: { stands: 'Issuing' } } };

      expect(decided({ ...options, store: anObservation({ targets: ['talos', 'etcd'] }).store })).toMatchObject({
        effect: { kind: 'update-status' },
        conditions: [{ type: 'DeletionHeld', status: 'True' }],
      });
    },
  );
});

describe('an operation that is deleted past its point of no return, and whose rotation record is lost,', () => {
  const { material } = anObservation({ targets: ['talos', 'etcd'] }).store;
  const lost = (certificates) =>
    decided({
      stage: 'Issuing',
      deleted: true,
      stands: 'Before',
      store: { material: undefined },
      status: { certificates },
    });

  it('keeps its finalizer while a node still has the old CA', () => {
    const { old, new: next } = material.talos;

    expect(lost([{ name: 'talos', old: old.fingerprint, new: next.fingerprint }]).reason).toBe('PastPointOfNoReturn');
  });

  it('loses its finalizer once the nodes match a bundle that holds neither its old nor its new CA', () => {
    expect(lost([{ name: 'talos', old: 'a'.repeat(64), new: 'b'.repeat(64) }]).effect).toEqual({
      kind: 'abandon',
      uncordon: [],
      keepsRecord: true,
    });
  });
});
