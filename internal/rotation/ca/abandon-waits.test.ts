import { describe, expect, it } from 'vitest';
import { ago, anObservation, type ObservationOptions, wasTold } from '../../../test/builders/rotation.ts';
import { decide } from '../decide.ts';

/** A rotation that was deleted a second ago, in Accepting. */
function deleted(options: ObservationOptions = {}) {
  return decide(anObservation({ targets: ['kubernetes'], deleted: true, ...options }));
}

const UNCORDON_NOBODY = { kind: 'abandon', uncordon: [] };

describe('rolling back node configs after a CA rotation is aborted', () => {
  it("records the node's boot ID and kube-apiserver container in the status, under the stage that the node returns to", () => {
    const decision = deleted({ controlPlanes: 1, workers: 0, except: { cp1: { boot: 'boot-7', instance: 'now' } } });

    expect(decision).toMatchObject({
      effect: { kind: 'revert-config', machine: 'cp1' },
      mark: {
        applied: [
          {
            machine: 'cp1',
            stage: 'Pending',
            bootID: 'boot-7',
            apiServerInstance: 'now',
            appliedAt: '2026-11-05T12:00:00.000Z',
          },
        ],
      },
    });
  });

  it('first returns a node that already issues with a new CA to the Accepting config', () => {
    const standing = { talos: { stage: 'Issuing' as const } };

    expect(deleted({ targets: ['talos', 'kubernetes'], except: { w1: { standing } } })).toMatchObject({
      effect: { kind: 'revert-config', machine: 'w1', to: 'Accepting' },
    });
  });

  it('continues past a rolled-back node that still serves a certificate from the new CA', () => {
    const except = { cp1: { stands: 'Accepting', runs: 'Issuing' } } as const;

    expect(deleted({ stage: 'Issuing', targets: ['talos'], except })).toMatchObject({
      effect: { kind: 'revert-config', machine: 'cp2', to: 'Accepting' },
    });
  });

  it('is not delayed by an unreachable worker', () => {
    expect(deleted({ except: { w1: { unknown: 'unreachable' } } })).toMatchObject({
      effect: { kind: 'revert-config', machine: 'cp1', to: 'Before' },
    });
  });
});

describe('aborting a CA rotation, after the node configs are rolled back,', () => {
  const back = { stands: 'Before' } as const;

  it('keeps the new CA keys while a node still trusts a new CA, and reports what that node trusts', () => {
    const except = { cp2: { stands: 'Before', runs: 'Accepting' } } as const;

    expect(deleted({ targets: ['etcd'], ...back, except })).toMatchObject({
      kind: 'wait',
      reason: 'Reverting',
      message: expect.stringMatching(/^cp2: etcd's trust file holds \w{16}, \w{16}; expected \w{16} in this order$/),
      watch: ['cp2'],
    });
  });

  it('does not check a worker for CAs that only control planes hold', () => {
    expect(deleted({ targets: ['etcd'], ...back })).toMatchObject({
      effect: UNCORDON_NOBODY,
      message: 'aborted in Accepting: the old CAs still issue all certificates',
    });
  });

  const told = (
    overrides: Parameters<typeof wasTold>[2] = {},
    machine = 'cp1',
    stage: 'Pending' | 'Accepting' = 'Pending',
  ) => wasTold(machine, stage, { bootID: 'boot-1', apiServerInstance: 'before', appliedAt: ago(5), ...overrides });
  const waiting = {
    kind: 'wait',
    reason: 'ProvingMachine',
    message: expect.stringContaining('cp1: its kube-apiserver'),
    watch: ['cp1'],
  };

  it.each<[string, NonNullable<ObservationOptions['except']>]>([
    ['does not answer /readyz', { cp1: { instance: 'after', apiServer: 'failing: etcd' } }],
    ['has not restarted', { cp1: { instance: 'before' } }],
  ])('waits for a node whose kube-apiserver %s', (_how, except) => {
    expect(deleted({ ...back, except, status: { applied: [told()] } })).toMatchObject(waiting);
  });

  it('waits for a node whose kube-apiserver has not been checked', () => {
    const observation = anObservation({
      ...back,
      targets: ['kubernetes'],
      deleted: true,
      status: { applied: [told()] },
    });
    const machines = observation.machines.map(({ apiServer, ...machine }) =>
      machine.name === 'cp1' || apiServer === undefined ? machine : { ...machine, apiServer },
    );

    expect(decide({ ...observation, machines })).toMatchObject(waiting);
  });

  it.each<[string, ObservationOptions]>([
    ['has rebooted since', { status: { applied: [told({ bootID: 'boot-0' })] } }],
    ['got its last config before the abort', { status: { applied: [told({}, 'cp1', 'Accepting')] } }],
    ['is a worker', { status: { applied: [told({ bootID: 'boot-1' }, 'w1')] } }],
    ['got a config that needs no restart', { targets: ['talos'], status: { applied: [told()] } }],
  ])('does not wait for a kube-apiserver restart if the node %s', (_why, options) => {
    const except = { cp1: { instance: 'before' } };

    expect(deleted({ ...back, except, ...options })).toMatchObject({ effect: UNCORDON_NOBODY });
  });

  it('resends the rollback config to a node that rejected it, without waiting for a kube-apiserver restart', () => {
    const except = { cp1: { stands: 'Accepting', instance: 'before' } } as const;

    expect(deleted({ ...back, except, status: { applied: [told()] } })).toMatchObject({
      effect: { kind: 'revert-config', machine: 'cp1', to: 'Before' },
    });
  });

  it('waits for a kube-apiserver restart only on the control plane that was sent a rollback config', () => {
    const except = { cp1: { instance: 'before' }, cp2: { instance: 'before' } };

    expect(deleted({ ...back, except, status: { applied: [told({}, 'cp2')] } })).toMatchObject({
      message: 'cp2: its kube-apiserver is still container before; expected a new one',
    });
  });
});

describe('an abort without the rotation record', () => {
  const gone = { store: { material: undefined } };

  it('uncordons, in name order, every node that the rotation cordoned, drained or rebooted', () => {
    const except = { cp2: { node: { cordoned: true, cordonedByUs: true } }, w1: { node: 'none' } } as const;
    const status = { etcdDraining: 'cp3', etcdRebooting: 'cp1' };

    expect(deleted({ ...gone, except, status })).toMatchObject({
      effect: { kind: 'abandon', uncordon: ['cp1', 'cp2', 'cp3'] },
    });
  });

  it('reports the nodes that hold a new CA or are unreachable', () => {
    expect(deleted({ ...gone, except: { w1: { unknown: 'unreachable' } } })).toMatchObject({
      message:
        'aborted in Accepting: the old CAs still issue all certificates; the record is gone, ' +
        'so the new ones may stay on cp1, cp2, cp3, w1: restore it and rotate again, or remove them manually',
    });
  });
});
