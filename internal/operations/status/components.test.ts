import { describe, expect, it } from 'vitest';
import { aMachine, type MachineOptions } from '../../../test/builders/machine.ts';
import { anObservation } from '../../../test/builders/rotation.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { apiServerAdvice, etcdAdvice } from '../recovery/component-advice.ts';
import { assess } from './assess.ts';
import { componentsOf } from './components.ts';
import type { Compared } from './facts.ts';

const SILENT = { known: false, why: 'unreachable', message: 'no TLS handshake within 5 s' } as const;

function plane(name: string, options: MachineOptions = {}): MachineObservation {
  const talos = { apiServerPort: 6443, ...options.talos };
  return aMachine({ name, members: ['cp1', 'cp2', 'cp3'], ...options, talos });
}

function judged(machines: MachineObservation[], machinesIncomplete?: string) {
  const nodes: Compared = {
    ...{ outdated: [], exposed: [], drift: [], rebootRequired: [], unconfirmed: [], unread: [], untrusted: [] },
    ...{ workers: [], controlPlanes: [] },
    ...componentsOf({ ...anObservation(), machines, machinesIncomplete }),
  };
  return { findings: assess({ stranded: [] }, nodes), advice: etcdAdvice(nodes) ?? apiServerAdvice(nodes) };
}

const beside = (cp2: MachineObservation) => judged([plane('cp1'), cp2, plane('cp3')]);

describe('the findings about etcd and the API servers', () => {
  it('name a hung etcd that Talos still calls healthy, and not its API server', () => {
    const { findings } = beside(plane('cp2', { etcdUnknown: 'timeout', apiServer: 'failing: etcd' }));

    expect(findings).toEqual([
      { kind: 'NotReady', message: 'etcd on cp2 does not report its status', detail: 'timeout', nodes: ['cp2'] },
    ]);
  });

  it('name a silent API server as unreadable', () => {
    const message = 'kube-apiserver on cp2 does not answer';

    expect(beside({ ...plane('cp2'), apiServer: SILENT })).toEqual({
      findings: [{ kind: 'Unreadable', message, detail: SILENT.message, nodes: ['cp2'] }],
      advice: expect.stringMatching(/^Check kube-apiserver on cp2/),
    });
  });

  it.each<[string, MachineOptions]>([
    ['an unreadable node', { unknown: 'unreachable' }],
    ['a due restart of etcd', { talos: { etcdRestart: { isDue: true, restartsApiServer: true } } }],
    ["a worker's endpoint", { talos: { apiServerPort: undefined, etcdService: undefined } }],
  ])('skip %s', (_, options) => {
    expect(beside({ ...plane('cp2', options), apiServer: SILENT }).findings).toEqual([]);
  });

  it('name a member without a control plane only if the list of nodes is complete', () => {
    const two = [plane('cp1'), plane('cp2')];

    expect(judged(two)).toMatchObject({
      findings: [{ kind: 'NotReady', message: expect.stringContaining('lists 3 members') }],
      advice: expect.stringMatching(/talosctl -n \S+ etcd members/),
    });
    expect(judged(two, 'Nodes without an address: cp3').findings).toEqual([]);
  });

  it('aim talosctl at the address of the node', () => {
    const address = '192.0.2.12';

    expect(beside({ ...plane('cp2', { etcdUnknown: 'timeout' }), address }).advice).toContain(
      `-n ${address} logs etcd`,
    );
    expect(beside({ ...plane('cp2'), apiServer: SILENT, address }).advice).toContain(`-n ${address} containers`);
  });

  it('begin with the loss of quorum, and name every control plane that is down', () => {
    const down = (name: string, running: boolean) =>
      plane(name, { talos: { etcdService: { running, healthy: false } }, apiServer: 'failing: etcd' });
    const off = plane('cp3', { unknown: 'unreachable' });
    const messages = (...machines: MachineObservation[]) => judged(machines).findings.map(({ message }) => message);

    expect(messages(down('cp1', true), down('cp2', false), off)).toEqual([
      'etcd has lost quorum',
      'cp3 is unreachable',
      expect.stringMatching(/^etcd on cp1 is running but not healthy/),
      expect.stringMatching(/^etcd on cp2 is not running/),
    ]);
    for (const machines of [[plane('cp1'), down('cp2', false), plane('cp3')], [down('cp1', false)], [off, off, off]])
      expect(messages(...machines)).not.toContain('etcd has lost quorum');
  });

  it('do not take a timeout of every call for a lost quorum', () => {
    const slow = (name: string) => ({ ...plane(name, { etcdUnknown: 'slow', etcdTimedOut: true }), apiServer: SILENT });

    expect(judged(['cp1', 'cp2', 'cp3'].map(slow)).findings[0].message).toBe('etcd on cp1 does not report its status');
  });

  it('lead to a restore only if no API server is ready', () => {
    const unready = (name: string) => plane(name, { apiServer: 'failing: informer-sync' });

    expect(beside(unready('cp2')).advice).not.toContain('restore');
    expect(judged(['cp1', 'cp2', 'cp3'].map(unready)).advice).toContain('restore etcd');
  });
});
