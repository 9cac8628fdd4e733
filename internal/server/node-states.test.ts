import { describe, expect, it } from 'vitest';
import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { ago, anOperation, wasTold } from '../../test/builders/rotation.ts';
import type { NodeOverview } from '../operations/fleet/fleet.ts';
import { gridOf, presentNodes, withFindings } from './node-states.ts';

const STOP = { message: 'No process is running this operation.', advice: '' };

function reading(secondsAgo: number, down?: string): NodeOverview[] {
  return ['cp1', 'cp2', 'cp3'].map((name) => ({
    ...{ name, role: 'controlplane', address: '', talosVersion: '', readAt: Date.parse(ago(secondsAgo)) },
    ...{ unreachable: name === down, problem: name === down ? 'no route to host' : '' },
  }));
}

const problems = (...given: Parameters<typeof presentNodes>): string[] =>
  presentNodes(...given).map(({ problem }) => problem);

describe('while the second control plane reboots', () => {
  const applied = ['cp1', 'cp2', 'cp3'].map((name) => wasTold(name, 'Accepting', { appliedAt: ago(300) }));
  const status = { applied, stageStartedAt: ago(400), etcdRestarted: ['cp1'], etcdRebooting: 'cp2' };
  const operation = anOperation({ targets: ['etcd'], status: { ...status, etcdRestartedAt: ago(20) } });

  it('the first is unreachable only by a reading from after that reboot began', () => {
    expect(problems(reading(30, 'cp1'), [operation], undefined)).toEqual(['', 'Rebooting', '']);
    expect(problems(reading(10, 'cp1'), [operation], undefined)).toEqual(['no route to host', 'Rebooting', '']);
  });

  it('it is shown as it was read once no process runs the operation', () => {
    expect(problems(reading(0), [operation], STOP)).toEqual(['', '', '']);
    expect(problems(reading(0, 'cp2'), [operation], STOP)).toEqual(['', 'Unreachable', '']);
    expect(gridOf(operation, reading(0), STOP).nodes.map(({ cells }) => cells[0])).toEqual([
      'done',
      'applied',
      'applied',
    ]);
  });
});

it('a node that went down at a hand-off is back by a reading, if no process has looked since', () => {
  const waiting = anOperation({ stage: 'AwaitingCredentials' });
  const remedies = [{ action: 'power-on', node: 'cp2', description: 'Power on cp2.' } as const];
  const operation: TalosOperation = {
    ...waiting,
    status: { ...waiting.status, reason: 'AwaitingCredentials', subject: { node: 'cp2' }, remedies },
  };

  expect(problems(reading(0), [operation], undefined)).toEqual(['', 'Unreachable', '']);
  expect(problems(reading(0), [operation], STOP)).toEqual(['', '', '']);
});

describe("the cluster's findings", () => {
  const unknown = reading(0).map((node) => ({ ...node, problem: 'Unknown' }));

  it('give each control plane its fault while etcd has no quorum', () => {
    const findings = [
      { kind: 'NotReady', reason: 'QuorumLost', message: 'etcd has lost quorum' },
      { kind: 'NotReady', reason: 'NodeUnreachable', message: 'any words', nodes: ['cp3'] },
      { kind: 'NotReady', message: 'etcd on cp2 is not running', nodes: ['cp2'] },
      { kind: 'Unreadable', message: 'the list of nodes is incomplete', causedBy: 'NotReady' },
    ];

    expect(problems(withFindings(unknown, findings), [], undefined)).toEqual([
      'Unknown',
      'etcd on cp2 is not running',
      'Unreachable',
    ]);
  });

  it('tell a node that differs from the bundle from one that is not ready', () => {
    const findings = [
      { kind: 'Drift', message: 'cp1, talos-token: old', nodes: ['cp1'] },
      { kind: 'Drift', message: 'cp2, talos-token: old', nodes: ['cp2'] },
      { kind: 'RebootRequired', message: 'cp3 needs a reboot', nodes: ['cp3'] },
      { kind: 'NotReady', message: 'cp2 is not Ready', nodes: ['cp2'] },
    ];

    expect(problems(withFindings(reading(0), findings), [], undefined)).toEqual([
      'Drift',
      'cp2 is not Ready',
      'Reboot required',
    ]);
  });
});
