import { expect, it } from 'vitest';
import { anObservation } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';
import { waitFor } from './decision.ts';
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

const observation = { ...anObservation(), machinesIncomplete: 'cannot list the Nodes' };
const machines = observation.machines.slice(0, 1);

it.each([
  ['one control plane', { machines }, 'cp1'],
  ['several control planes', {}, undefined],
  ['a stray Node', { machines, strayNodes: [{ name: 'old' }] }, undefined],
])('blames an incomplete list of nodes on a control plane only if nothing else explains it: %s', (_, seen, node) => {
  const decision = waitFor({ reason: 'MachineListIncomplete', message: observation.machinesIncomplete });

  expect(subjectFor(decision, { ...observation, ...seen }).node).toBe(node);
});
