import { describe, expect, it } from 'vitest';
import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { aCondition, ago, anObservation, type ObservationOptions, wasTold } from '../../../test/builders/rotation.ts';
import { material, OLD } from '../../../test/builders/rotation-material.ts';
import { decide } from '../decide.ts';

/** A rotation that was deleted a second ago, in Accepting. */
function deleted(options: ObservationOptions = {}) {
  return decide(anObservation({ targets: ['kubernetes'], deleted: true, ...options }));
}

describe('aborting a CA rotation', () => {
  it('starts the rollback with the first control plane', () => {
    expect(deleted({ controlPlanes: 3, workers: 1 })).toMatchObject({
      kind: 'act',
      effect: { kind: 'revert-config', machine: 'cp1', to: 'Before' },
      reason: 'Reverting',
      message: 'cp1: rolling back to the old CAs',
    });
  });

  it.each(['Before', 'Accepting', 'Issuing', 'Dropping'] as const)(
    'in Pending keeps the rotation record and the node configs that another operation left (nodes at %s)',
    (stands) => {
      const store = { material: material(['kubernetes']), adoptedFrom: 'uid-of-before' };

      expect(deleted({ stage: 'Pending', stands, store })).toEqual({
        kind: 'act',
        effect: { kind: 'abandon', uncordon: [], keepsRecord: true },
        reason: 'Abandoning',
        message: 'aborted in Pending: the record and the node configs belong to operation uid-of-before and were kept',
      });
    },
  );

  it('expects a new kube-apiserver container only if the rollback restarts it', () => {
    const back = (targets: readonly CaTarget[]) => {
      const decision = deleted({ targets });
      return decision.kind === 'act' ? decision.mark?.applied?.at(-1)?.apiServerInstance : decision;
    };

    expect(back(['kubernetes'])).toBe('container-1');
    expect(back(['talos'])).toBeUndefined();
  });

  describe('aborting while a control plane reboot is pending', () => {
    const asked = (seconds: number, boot = 'boot-1', etcdRebooting = 'cp2', watchedMs = 3_600_000) =>
      deleted({
        watchedMs,
        controlPlanes: 3,
        targets: ['kubernetes', 'etcd'],
        except: { cp2: { boot, node: { bootId: boot } } },
        status: { etcdRebooting, etcdRebootBootID: 'boot-1', etcdRestartedAt: ago(seconds) },
      });

    it('waits for the requested reboot before any rollback, so that two kube-apiservers are never down at once', () => {
      expect(asked(0)).toEqual({
        kind: 'wait',
        reason: 'RebootingEtcd',
        message: 'cp2: its reboot has not started',
        recheckAfterMs: 500,
      });
      expect(asked(299).kind).toBe('wait');
    });

    it('makes a newly started process wait five minutes for the reboot, even if the reboot was requested an hour ago', () => {
      expect(asked(3_600, 'boot-1', 'cp2', 299_000)).toMatchObject({ kind: 'wait', reason: 'RebootingEtcd' });
    });

    it.each([
      ['the node has rebooted', asked(299, 'boot-2')],
      ['the reboot has not started after five minutes', asked(300)],
      ['the node is no longer listed', asked(0, 'boot-1', 'cp9')],
    ])('starts the rollback when %s', (_what, decision) => {
      expect(decision).toMatchObject({ effect: { kind: 'revert-config', machine: 'cp1' } });
    });
  });

  it('restores the old issuing CAs on every node before any node stops trusting the new ones', () => {
    const decision = deleted({ stage: 'Issuing', targets: ['talos'], except: { cp1: { stands: 'Accepting' } } });

    expect(decision).toMatchObject({ effect: { kind: 'revert-config', machine: 'cp2', to: 'Accepting' } });
  });

  it('waits for the kube-apiserver of one control plane to restart before rolling back the next', () => {
    const told = {
      machine: 'cp1',
      stage: 'Pending',
      bootID: 'boot-1',
      apiServerInstance: 'same',
      appliedAt: ago(5),
    } as const;
    const except = { cp1: { stands: 'Before', instance: 'same' } } as const;

    expect(deleted({ except, status: { applied: [told] } })).toMatchObject({
      kind: 'wait',
      reason: 'ProvingMachine',
      message: 'cp1: its kube-apiserver is still container same; expected a new one',
    });
  });

  it('waits while a rolled-back control plane still runs its old kube-apiserver beside the new one', () => {
    const told = wasTold('cp1', 'Pending', { bootID: 'boot-1', apiServerInstance: 'before', appliedAt: ago(5) });
    const except = { cp1: { stands: 'Before', instance: ['after', 'before'] } } as const;

    expect(deleted({ except, status: { applied: [told] } })).toMatchObject({ kind: 'wait', reason: 'ProvingMachine' });
  });

  it('rolls back the next control plane once the kube-apiserver of the previous one has restarted', () => {
    const told = {
      machine: 'cp1',
      stage: 'Pending',
      bootID: 'boot-1',
      apiServerInstance: 'before',
      appliedAt: ago(5),
    } as const;
    const except = { cp1: { stands: 'Before', instance: 'after' } } as const;

    expect(deleted({ except, status: { applied: [told] } })).toMatchObject({
      effect: { kind: 'revert-config', machine: 'cp2', to: 'Before' },
    });
  });

  it('keeps the new CA trusted while a node still serves a certificate from it', () => {
    const except = { w1: { stands: 'Accepting', runs: 'Issuing' } } as const;

    expect(deleted({ stage: 'Issuing', targets: ['talos'], stands: 'Accepting', except })).toMatchObject({
      kind: 'wait',
      reason: 'Reverting',
      message: 'rolling back: w1 still serves a certificate from the new Talos API CA',
      watch: ['w1'],
    });
  });

  it('continues if the apid of a worker already trusts only the old CA before that worker is rolled back', () => {
    const w1 = { stands: 'Accepting', pki: { talosAccepted: [OLD.talos] } } as const;
    const except = { cp1: { stands: 'Before' }, w1 } as const;

    expect(deleted({ targets: ['talos'], stands: 'Accepting', runs: 'Accepting', except })).toMatchObject({
      effect: { kind: 'revert-config', machine: 'cp2', to: 'Before' },
    });
  });

  it('in Issuing, keeps the new CA trusted while an unreachable node may serve a certificate from it', () => {
    const except = { w1: { unknown: 'unreachable' } } as const;
    const at = (stage: 'Accepting' | 'Issuing') =>
      deleted({ stage, targets: ['talos'], stands: 'Accepting', runs: 'Accepting', except });

    expect(at('Issuing')).toMatchObject({ kind: 'wait', reason: 'MachineUnknown' });
    expect(at('Accepting')).toMatchObject({ effect: { kind: 'revert-config', machine: 'cp1', to: 'Before' } });
  });

  it('keeps the new CA keys while a node still trusts a new CA', () => {
    const back = { stands: 'Before' } as const;
    const except = { cp1: back, cp2: back, cp3: back, w1: { stands: 'Before', runs: 'Accepting' } } as const;

    expect(deleted({ controlPlanes: 3, workers: 1, except })).toMatchObject({ kind: 'wait', reason: 'Reverting' });
    expect(deleted({ controlPlanes: 3, workers: 1, stands: 'Before' })).toMatchObject({
      effect: { kind: 'abandon' },
    });
  });

  it('resets extension-apiserver-authentication to remove the new CA, and gives up with advice if the CA keeps returning', () => {
    const except = { cp1: { stands: 'Before' } } as const;
    const options = {
      controlPlanes: 1,
      workers: 0,
      except,
      conditions: [aCondition('AuthenticationReset', 'False', 5)],
    };
    const late = anObservation({ targets: ['kubernetes'], deleted: true, ...options });
    late.operation.metadata.deletionTimestamp = ago(3_600);

    expect(deleted(options)).toMatchObject({ effect: { kind: 'reset-authentication' } });
    expect(decide(late)).toMatchObject({
      effect: { kind: 'abandon' },
      message: expect.stringContaining('config apply'),
    });
  });

  it('changes no node if the rotation record is gone, because the new CAs are unknown', () => {
    expect(deleted({ store: { material: undefined } })).toMatchObject({ effect: { kind: 'abandon' } });
  });

  it('reports the nodes that keep the new CAs if the rotation record is gone', () => {
    const certificates = Object.entries(anObservation().store.material ?? {}).map(([name, each]) => ({
      name: name as 'talos',
      old: each.old.fingerprint,
      new: each.new.fingerprint,
    }));
    const gone = { store: { material: undefined }, status: { certificates }, stands: 'Before' } as const;

    expect(
      deleted({ ...gone, except: { cp1: { stands: 'Accepting' }, cp3: { stands: 'Accepting' } } }).message,
    ).toMatch(
      /; the record is gone, so the new ones may stay on cp1, cp3: restore it and rotate again, or remove them manually$/,
    );
    expect(deleted(gone).message).not.toContain('the record is gone');
  });

  it('changes nothing while etcd is unhealthy on a node with the old config', () => {
    const except = { cp2: { stands: 'Before', talos: { etcdService: { running: true, healthy: false } } } } as const;

    expect(deleted({ except })).toMatchObject({ kind: 'wait', reason: 'EtcdNotWhole' });
  });

  it('never changes a config that was edited outside Ichor', () => {
    const standing = { kubernetes: { stage: 'Foreign', why: 'it accepts a third CA' } } as const;

    expect(deleted({ except: { w1: { standing } }, workers: 1 })).toMatchObject({
      kind: 'wait',
      reason: 'ForeignConfiguration',
    });
  });
});

describe('aborting a CA rotation with an unreachable or unhealthy node', () => {
  /** The same observation after the abort's wait for unreachable nodes has expired. */
  function later(options: ObservationOptions) {
    const observation = anObservation({ targets: ['talos'], deleted: true, ...options });
    return decide({ ...observation, now: observation.now + 300_000 });
  }

  it('waits for an unreachable node after Ichor restarts, however long ago the abort was requested', () => {
    const except = { w1: { unknown: 'unreachable' } } as const;

    expect(later({ stands: 'Before', except, watchedMs: -1 })).toMatchObject({
      kind: 'wait',
      reason: 'MachineUnknown',
    });
    expect(later({ stands: 'Before', except, watchedMs: 0 })).toMatchObject({ effect: { kind: 'abandon' } });
  });

  it('waits if no node could be listed, instead of assuming an empty cluster', () => {
    const unlisted = { machines: [], machinesIncomplete: 'no API server listed the Nodes' } as const;

    expect(deleted(unlisted)).toMatchObject({
      kind: 'wait',
      reason: 'MachineListIncomplete',
      message: 'no API server listed the Nodes',
    });
    expect(later(unlisted)).toMatchObject({
      kind: 'blocked',
      message: expect.stringContaining('the new keys are kept, because no control plane answers'),
    });
  });

  it('waits for an unreachable node once the others are rolled back, then ends with a warning', () => {
    const except = { w1: { unknown: 'unreachable' } } as const;

    expect(deleted({ stands: 'Before', except })).toMatchObject({ kind: 'wait', reason: 'MachineUnknown' });
    expect(later({ stands: 'Before', except })).toMatchObject({
      effect: { kind: 'abandon' },
      message: 'aborted in Accepting: the old CAs still issue all certificates; w1 may still trust the new ones',
    });
  });

  it.each<[string, ObservationOptions, string]>([
    [
      'blocks the rollback of nodes in Accepting',
      { except: { cp2: { stands: 'Before', talos: { etcdService: { running: true, healthy: false } } } } },
      'rolling back: etcd on cp2 is running but not healthy; expected healthy; the new keys are kept, because cp1 still trusts their CA',
    ],
    [
      'was changed outside Ichor',
      {
        stands: 'Before',
        except: { w1: { standing: { talos: { stage: 'Foreign', why: 'a third CA' } }, runs: 'Accepting' } },
      },
      'w1: apid accepts',
    ],
    [
      'is unreachable',
      { except: { w1: { unknown: 'unreachable' }, cp2: { stands: 'Before', node: { ready: false } } } },
      'cp1 still trusts their CA',
    ],
  ])('keeps the new CA keys while a reachable node trusts a new CA and a node %s', (_what, options, said) => {
    const decision = later(options);

    expect(decision).toMatchObject({ kind: 'blocked', recheckAfterMs: 30_000 });
    expect(decision.message).toContain(said);
    expect(decision.message).toMatch(/; the new keys are kept, because \w+ still trusts their CA$/);
  });

  it.each<[string, ObservationOptions]>([
    ['no machine could be listed', { machines: [], machinesIncomplete: 'no API server listed the Nodes' }],
    ['a node is unreachable', { stands: 'Before', except: { w1: { unknown: 'unreachable' } } }],
    ['a Node is not Ready', { except: { w1: { stands: 'Before', node: { ready: false } } } }],
    ['a node has not loaded its rolled-back config', { stands: 'Accepting', except: { w1: { runs: 'Issuing' } } }],
  ])('in Issuing keeps the new CA keys, which a node may still sign with, if %s', (_what, options) => {
    const decision = later({ stage: 'Issuing', ...options });

    expect(decision).toMatchObject({ kind: 'blocked', recheckAfterMs: 30_000 });
    expect(decision.message).toMatch(/; the new keys are kept, because a node may still issue certificates with them$/);
  });

  it("keeps the new CA keys if a node's config issues with a new CA, even if the status still says Accepting", () => {
    const except = {
      cp1: { stands: 'Issuing', runs: 'Accepting' },
      w1: { stands: 'Before', node: { ready: false } },
    } as const;

    expect(later({ stage: 'Accepting', except })).toMatchObject({
      kind: 'blocked',
      reason: 'NodeNotReady',
      message: expect.stringMatching(/; the new keys are kept, because a node may still issue certificates with them$/),
    });
  });

  it('keeps the new CA keys if a node serves a certificate from a new CA, even if the status still says Accepting', () => {
    expect(later({ stage: 'Accepting', stands: 'Before', except: { cp2: { runs: 'Issuing' } } })).toMatchObject({
      kind: 'blocked',
      reason: 'Reverting',
      message: expect.stringMatching(
        /^cp2: .*; the new keys are kept, because a node may still issue certificates with them$/,
      ),
    });
  });

  it('explains that the new CA keys are kept because a node still trusts a new CA, when no node issues with one', () => {
    const except = { w1: { stands: 'Before', node: { ready: false, readyMessage: 'no heartbeat' } } } as const;

    expect(later({ stage: 'Issuing', stands: 'Accepting', except })).toMatchObject({
      kind: 'blocked',
      message:
        'rolling back: Node w1: no heartbeat; expected Ready; the new keys are kept, because cp1 still trusts their CA',
    });
  });

  it('completes an abort from Issuing once every node is rolled back, even if a kube-apiserver stays down', () => {
    const except = { cp1: { instance: [], apiServer: 'connection refused' } };
    const back = (seconds) => {
      const before = { bootID: 'boot-1', apiServerInstance: 'before', appliedAt: ago(seconds) };
      const status = { applied: [wasTold('cp1', 'Pending', before)] };
      return { stage: 'Issuing', targets: ['kubernetes-aggregator'], stands: 'Before', status, except };
    };

    expect(deleted(back(179))).toMatchObject({ message: 'cp1: its kube-apiserver is not running' });
    expect(deleted(back(299))).toMatchObject({ message: 'cp1 is rolled back, and is not healthy yet' });
    const late = anObservation({ deleted: true, ...back(300) });
    expect(decide({ ...late, now: late.now + 300_000 })).toMatchObject({
      effect: { kind: 'abandon' },
      message: expect.stringContaining('cp1 has not recovered since its rollback'),
    });
  });

  it('ends five minutes after the abort was requested, and names every unreachable node', () => {
    const observation = anObservation({
      targets: ['talos'],
      deleted: true,
      stands: 'Before',
      workers: 3,
      except: { w1: { unknown: 'unreachable' }, w3: { unknown: 'unreachable' } },
    });
    // The operation was deleted one second before `observation.now`.
    const at = (seconds: number) => decide({ ...observation, now: observation.now + (seconds - 1) * 1000 });

    expect(at(299.999)).toMatchObject({ kind: 'wait', reason: 'MachineUnknown' });
    expect(at(300)).toMatchObject({
      effect: { kind: 'abandon' },
      message: 'aborted in Accepting: the old CAs still issue all certificates; w1, w3 may still trust the new ones',
    });
  });

  it('does not roll back a node while two kube-apiservers run on it', () => {
    const except = { cp1: { instance: ['ending', 'running'] } } as const;

    expect(deleted({ except })).toMatchObject({ kind: 'wait', reason: 'ApiServerNotReady' });
  });
});
