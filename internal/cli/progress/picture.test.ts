import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { anObservation, wasTold } from '../../../test/builders/rotation.ts';
import { decide } from '../../rotation/decide.ts';
import { type Look, pictureOf } from './picture.ts';

function look(options: Parameters<typeof anObservation>[0]): Look {
  const observation = anObservation(options);
  return { operation: observation.operation, observation, decision: decide(observation) };
}

function cells(options: Parameters<typeof anObservation>[0]): Record<string, string> {
  const { rows } = pictureOf(look(options));
  return Object.fromEntries(rows.map(({ machine, cells: each }) => [machine, Object.values(each).join(' ')]));
}

describe('pictureOf, which builds the data for the live progress display of a rotation', () => {
  it('shows which nodes are done, being verified and still to do', () => {
    const behind = { stands: 'Before' } as const;

    const found = cells({
      stage: 'Accepting',
      except: { cp3: behind, w1: behind },
      status: { applied: [wasTold('cp1', 'Accepting'), wasTold('cp2', 'Accepting')] },
    });

    assert.deepEqual(found, {
      cp1: 'done todo todo',
      cp2: 'told todo todo',
      cp3: 'todo todo todo',
      w1: 'todo todo todo',
    });
  });

  it('shows the rolling reboot of the control planes', () => {
    const found = cells({
      stage: 'Dropping',
      targets: ['etcd'],
      status: { etcdRestarted: ['cp1'], etcdRebooting: 'cp2' },
    });

    assert.deepEqual(found, {
      cp1: 'done done done',
      cp2: 'done done rebooting',
      cp3: 'done done told',
      w1: 'done done done',
    });
  });

  it('shows a node that is being drained', () => {
    assert.equal(
      cells({ stage: 'Accepting', targets: ['etcd'], status: { etcdDraining: 'cp2' } }).cp2,
      'draining todo todo',
    );
  });

  it('shows an unreachable node and a node with an unexpected config', () => {
    const foreign = { stage: 'Foreign', why: 'another CA' } as const;

    const found = cells({
      stage: 'Issuing',
      except: { cp2: { unknown: 'unreachable' }, w1: { standing: { talos: foreign } } },
    });

    assert.deepEqual([found.cp2, found.w1], ['done unknown todo', 'done foreign todo']);
  });

  it('marks each stage as done, current or to do, including the hand-off', () => {
    const { stages } = pictureOf(look({ stage: 'AwaitingCredentials' }));

    assert.deepEqual(
      stages.map(({ stage, state }) => `${stage} ${state}`),
      ['Accepting done', 'AwaitingCredentials current', 'Issuing todo', 'Dropping todo', 'Finalizing todo'],
    );
  });

  it('takes the targets from the spec before the rotation record exists', () => {
    const pending = look({ stage: 'Pending', targets: ['etcd'], status: { targets: [] } });

    const picture = pictureOf({
      ...pending,
      observation: { ...pending.observation, store: { ...pending.observation.store, material: undefined } },
    });

    assert.deepEqual(picture.targets, ['etcd']);
    assert.deepEqual(
      picture.stages.map(({ stage }) => stage),
      ['Accepting', 'Issuing', 'Dropping', 'Finalizing'],
    );
  });

  it('has no hand-off stage if the credentials do not change', () => {
    const { stages } = pictureOf(look({ stage: 'Issuing', targets: ['etcd', 'kubernetes-aggregator'] }));

    assert.deepEqual(
      stages.map(({ stage, state }) => `${stage} ${state}`),
      ['Accepting done', 'Issuing current', 'Dropping todo', 'Finalizing todo'],
    );
  });
});
