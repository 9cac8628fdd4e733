import { expect, it } from 'vitest';
import { anObservation } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';
import { subjectFor } from './subject.ts';

it.each([
  ['cp3', { standing: { talos: { stage: 'Foreign', why: 'it has the CA of cp1' } } }],
  ['cp3', { talos: { etcdService: { running: true, healthy: false } } }],
  ['cp2', { etcd: { alarms: ['CORRUPT'] } }],
  ['cp3', { apiServer: 'failing: etcd' }],
  ['w1', { node: { ready: false, readyMessage: 'kubelet stopped posting' } }],
])('names %s as the subject of a decision, whatever its message says (%j)', (node, fault) => {
  const observation = anObservation({ stage: 'Accepting', stands: 'Before', except: { [node]: fault } });

  expect(subjectFor({ ...decide(observation), message: 'cp1' }, observation).node).toBe(node);
});

it('has the connection error that a message quotes', () => {
  const healthy = anObservation({ stage: 'Accepting', stands: 'Before' });
  const apiServer = { known: false, why: 'unreachable', message: 'connect ECONNREFUSED' };
  const machines = healthy.machines.map((each) => (each.name === 'cp3' ? { ...each, apiServer } : each));
  const observation = { ...healthy, machines };

  expect(subjectFor(decide(observation), observation)).toMatchObject({ node: 'cp3', error: 'connect ECONNREFUSED' });
});
