import { describe, expect, it } from 'vitest';
import { anObservation } from '../../test/builders/rotation.ts';
import { countOf, STEPS, workLeft } from './estimate.ts';
import { contextOf } from './tracks.ts';

function stepsLeft(options, keyRestarts = 0) {
  const work = workLeft(contextOf(anObservation(options)), keyRestarts);
  return Object.fromEntries(STEPS.map((step) => [step, countOf(work, step)]).filter(([, count]) => count > 0));
}

describe('the work that a rotation has left', () => {
  it('has the remaining applies of every stage and the certain reboots', () => {
    const left = stepsLeft({
      stage: 'Accepting',
      targets: ['talos', 'etcd'],
      except: { cp3: { stands: 'Before' }, w1: { stands: 'Before' } },
      status: { etcdRestarted: ['cp1'] },
    });

    // In Accepting, cp3 and w1 still need the config, and cp2 and cp3 a reboot. Issuing and Dropping need every node.
    expect(left).toEqual({ apply: 1 + 3 + 3, workerBatch: 1 + 1 + 1, reboot: 2 + 0 + 3 });
  });

  it('has no applies to workers for a CA that only control planes hold', () => {
    expect(stepsLeft({ stage: 'Issuing', targets: ['kubernetes-aggregator'] })).toEqual({ caRestart: 3 });
  });

  it('counts a restart that serves both a CA and a key once', () => {
    expect(stepsLeft({ stage: 'Issuing', targets: ['kubernetes-aggregator'] }, 9)).toEqual({
      caRestart: 3,
      keyRestart: 6,
    });
  });
});
