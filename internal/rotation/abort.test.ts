import { expect, it } from 'vitest';
import { aCondition, ago, anObservation } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';
import { machinesOf } from './decision.ts';

const back = { stands: 'Before' };
const lost = [{ machine: 'cp1', call: 'apply', bootID: 'boot-1', deadline: ago(-10) }];

it.each([
  ['in Pending ends at once', { stage: 'Pending' }, 'abandon'],
  ['starts with the first control plane', {}, 'revert-config cp1'],
  ['ends with the workers', { ...back, except: { w1: { stands: 'Accepting' } } }, 'revert-config w1'],
  ['ends when every node is rolled back', back, 'abandon'],
  ['goes ahead in a paused operation', { paused: true }, 'revert-config cp1'],
  ['waits for a request that may still take effect', { status: { inFlight: lost } }, 'wait NotQuiescent'],
  ['waits for a healthy etcd', { except: { cp2: { unknown: 'unreachable' } } }, 'wait EtcdNotWhole'],
  ['in Dropping says that it is too late', { stage: 'Dropping' }, 'update-status'],
  [
    'in Dropping then lets the rotation continue',
    { stage: 'Dropping', conditions: [aCondition('DeletionHeld', 'True', 1)] },
    'enter-stage',
  ],
  ['follows the nodes if the status is outdated', { stands: 'Dropping' }, 'enter-stage'],
])('aborting a CA rotation takes the expected next step: %s', (_name, options, expected) => {
  const { kind, effect, reason } = decide(anObservation({ deleted: true, ...options }));

  expect((kind === 'act' ? [effect.kind, ...machinesOf(effect)] : [kind, reason]).join(' ')).toBe(expected);
});
