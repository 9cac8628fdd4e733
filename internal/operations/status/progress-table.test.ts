import { describe, expect, it } from 'vitest';
import {
  type OperationStatus,
  type TalosOperation,
  type Target,
  withRotationDefaults,
} from '../../../api/v1alpha1/index.ts';
import { ago, anObservation, anOperation, wasTold } from '../../../test/builders/rotation.ts';
import { controlPlanePodsReady } from '../../rotation/gates/control-plane-pods-ready.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { progressTable, stageProgressOf } from './progress-table.ts';

const NODES = ['cp1', 'cp2', 'w1', 'w10'].map((name) => ({
  name,
  role: name.startsWith('cp') ? 'controlplane' : 'worker',
}));
const applied = [wasTold('cp1', 'Accepting'), wasTold('cp2', 'Accepting', { appliedAt: ago(5) })];

function column(operation: TalosOperation, index: number): unknown[] {
  return progressTable(operation, NODES).nodes.map(({ cells }) => cells[index]);
}

function withStatus(operation: TalosOperation, status: Partial<OperationStatus>): TalosOperation {
  return { ...operation, status: { ...operation.status, ...status } };
}

describe('progressTable, which gives the state of each node in each stage of a rotation', () => {
  it('shows the node that most recently received its config as applied, not yet as done', () => {
    expect(column(anOperation({ status: { applied } }), 0)).toEqual(['done', 'applied', 'pending', 'pending']);
  });

  it('shows a worker that has dropped only the Kubernetes CA as pending', () => {
    const dropping = (...names: string[]): unknown[] => {
      const told = names.map((name, index) => wasTold(name, 'Dropping', { appliedAt: ago(60 - index) }));
      return column(anOperation({ stage: 'Dropping', status: { applied: told } }), 2);
    };

    expect(dropping('w1', 'w10', 'cp1')).toEqual(['applied', 'pending', 'pending', 'pending']);
    expect(dropping('w1', 'w10', 'cp1', 'cp2')).toEqual(['done', 'applied', 'pending', 'pending']);
    expect(dropping('cp1', 'cp2', 'w1', 'w10')).toEqual(['done', 'done', 'done', 'applied']);
  });

  it('does not show an excluded worker as done in a stage that it missed', () => {
    const operation = anOperation({ stage: 'Done', status: { applied: [wasTold('w10', 'Accepting')] } });
    const { nodes } = progressTable({ ...operation, spec: { ...operation.spec, excludeNodes: ['w10'] } }, NODES);

    expect(nodes.slice(2).map(({ cells }) => cells.join(' '))).toEqual(['done done done', 'done pending pending']);
  });

  it.each([
    ['PromoteFinalName', 'applied pending'],
    ['RemoveTemporaryName', 'done applied'],
  ] as const)('shows the renaming of the encryption key in Finalizing (%s)', (step, cells) => {
    const operation = anOperation({ stage: 'Finalizing' });
    const nodes = [
      { name: 'cp1', state: 'Success' },
      { name: 'cp2', state: 'Pending' },
    ] as const;
    const keys = withStatus(
      { ...operation, spec: { ...operation.spec, type: 'KeyRotation' } },
      {
        keyRotation: { targets: ['etcd-encryption'], step, nodes: [...nodes], applied: [], inFlight: [], history: [] },
      },
    );

    expect(column(keys, 3).join(' ')).toBe(`${cells} unaffected unaffected`);
  });

  it('shows which control plane is rebooting in an etcd CA rotation, and shows workers as unaffected', () => {
    const operation = anOperation({
      targets: ['etcd'],
      status: { applied, etcdRestarted: ['cp1'], etcdRebooting: 'cp2' },
    });

    expect(column(operation, 0)).toEqual(['done', 'rebooting', 'unaffected', 'unaffected']);
  });

  it('marks no node as unreachable while the status only says that it is awaited', () => {
    const operation = withStatus(anOperation({ status: { applied } }), {
      reason: 'MachineUnknown',
      subject: { node: 'cp2' },
    });

    expect(column(operation, 0)).toEqual(['done', 'applied', 'pending', 'pending']);
  });

  it.each(['ApiServerNotReady', 'EtcdNotWhole', 'NodeNotReady', 'ProvingMachine', 'RebootingEtcd'] as const)(
    'marks the node of a wait for %s once it is late, and then as blocked',
    (reason) => {
      const waiting = withStatus(anOperation({ status: { applied } }), { reason, subject: { node: 'cp1' } });
      const late = withStatus(waiting, { subject: { node: 'cp1', error: 'timed out' } });

      expect(column(waiting, 0)[0]).toBe('done');
      expect(column(late, 0)).toEqual(['late', 'applied', 'pending', 'pending']);
      expect(column(withStatus(waiting, { phase: 'Paused' }), 0)[0]).toBe('blocked');
    },
  );

  it('shows which nodes an abort has rolled back', () => {
    const status = { applied: [wasTold('cp1', 'Pending'), wasTold('cp2', 'Accepting')] };
    const operation = anOperation({ stage: 'AwaitingCredentials', status });
    const aborted = { ...operation, metadata: { ...operation.metadata, deletionTimestamp: ago(5) } };

    expect(column(aborted, 0)).toEqual(['reverted', 'reverting', 'pending', 'pending']);
    expect(column(aborted, 1)).toEqual(Array(4).fill('pending'));
  });

  it('marks the node of a control plane pod that stays unready', () => {
    const kubernetes = { unreadyControlPlanePods: { known: true, value: ['kube-scheduler-cp2'] } } as const;
    const blocker = controlPlanePodsReady(contextOf({ ...anObservation(), kubernetes }));

    expect(column(withStatus(anOperation(), { ...blocker, phase: 'Paused' }), 0)).toEqual([
      'pending',
      'blocked',
      'pending',
      'pending',
    ]);
  });

  it('marks only w10 as unreachable, not w1 or cp1, if the status says that w10 cannot be reached through cp1', () => {
    const operation = withStatus(anOperation({ stage: 'Issuing' }), {
      reason: 'MachineUnknown',
      message: 'cannot reach w10, directly or through cp1.',
      subject: { node: 'w10', error: 'no route to host' },
    });

    expect(column(operation, 0)).toEqual(['done', 'done', 'done', 'done']);
    expect(column(operation, 1)).toEqual(['pending', 'pending', 'pending', 'unreachable']);
  });
});

describe('stageProgressOf, which lists the stages of a rotation for display', () => {
  it.each([
    ['talos', 'Dropping', true],
    ['kubernetes', 'Issuing', true],
    ['etcd', 'Issuing', false],
    ['kubernetes-aggregator', 'Dropping', false],
  ] as const)('marks the point of no return of a %s rotation at stage %s', (target, stage, handoff) => {
    const stages = stageProgressOf(anOperation({ targets: [target] }));

    expect(stages.filter((each) => each.pointOfNoReturn).map(({ name }) => name)).toEqual([stage]);
    expect(stages.some(({ name }) => name === 'AwaitingCredentials')).toBe(handoff);
  });
});

describe('the displayed progress of a rotation of several kinds of secret', () => {
  function rotation(targets: Target[]): TalosOperation {
    const operation = anOperation({ status: { applied, targets: [] } });
    return { ...operation, spec: withRotationDefaults({ ...operation.spec, type: 'Rotation', rotation: { targets } }) };
  }

  it.each([
    [['talos-token'], 'Accepting Finalizing', 'pending unaffected unaffected'],
    [['talos-token', 'etcd'], 'Accepting Issuing Dropping Finalizing', 'pending unaffected unaffected'],
    [
      ['talos', 'service-account'],
      'Accepting AwaitingCredentials Issuing Rewriting Dropping Finalizing',
      'pending pending pending',
    ],
  ] as [Target[], string, string][])(
    'has only the stages that the targets %j need, and shows which stages affect a worker',
    (targets, stages, worker) => {
      const operation = rotation(targets);

      expect(
        stageProgressOf(operation)
          .map(({ name }) => name)
          .join(' '),
      ).toBe(stages);
      expect(progressTable(operation, NODES).nodes.at(-1)?.cells.join(' ')).toBe(worker);
    },
  );
});
