import { describe, expect, it } from 'vitest';
import { anObservation, type ObservationOptions } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';
import { remember } from './pass.ts';
import { contextOf } from './tracks.ts';

const sick = { kubelet: { running: true, healthy: false } };

describe('the config rollout', () => {
  it.each<[string, ObservationOptions, string]>([
    ['a machine does not answer', { except: { cp3: { unknown: 'unreachable' } } }, 'MachineUnknown'],
    [
      'somebody else changed a configuration',
      { except: { w1: { standing: { etcd: { stage: 'Foreign', why: 'another CA' } } } } },
      'ForeignConfiguration',
    ],
  ])('blocks before recording any boot ID in the status if %s', (_what, options, reason) => {
    const status = { applied: [] };

    expect(decide(anObservation({ targets: ['etcd'], status }))).toMatchObject({ effect: { kind: 'update-status' } });
    expect(decide(anObservation({ targets: ['etcd'], status, ...options }))).toMatchObject({ kind: 'blocked', reason });
  });

  it("continues to update control planes in Accepting although a worker's kubelet is unhealthy", () => {
    const except = { cp3: { stands: 'Before' }, w1: { talos: sick } } as const;

    expect(decide(anObservation({ targets: ['kubernetes'], except }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp3', stage: 'Accepting' },
    });
  });

  it('records a kube-apiserver container ID in the status only for nodes that run a kube-apiserver', () => {
    const context = contextOf(anObservation({ stands: 'Before', except: { cp1: { instance: undefined } } }));
    const impact = { restartsApiServer: true, restartsKubelet: true, changesCas: true, isCutOff: false };
    const entries = context.observation.machines.flatMap((machine) =>
      machine.talos.known ? remember(context, [], { ...machine, talos: machine.talos }, impact) : [],
    );

    expect(entries.map((entry) => [entry.machine, 'apiServerInstance' in entry])).toEqual([
      ['cp1', false],
      ['cp2', true],
      ['cp3', true],
      ['w1', false],
    ]);
  });
});
