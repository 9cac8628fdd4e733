import { describe, expect, it } from 'vitest';
import { ago, anObservation, type ObservationOptions, wasTold } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';
import { remediesFor } from './remedies/index.ts';

const aborting = (options: ObservationOptions) => anObservation({ targets: ['kubernetes'], deleted: true, ...options });
const reverts = (machine: string) => ({ effect: { kind: 'revert-config', machine } });

const NO_ETCD = { etcdUnknown: 'x509: invalid ECDSA parameters' };
const NOT_READY = { node: { ready: false } };

describe('an abort', () => {
  it.each([
    ['etcd', NO_ETCD],
    ['API server', { apiServer: 'refused', instance: [] }],
    ['kubelet', { ...NOT_READY, talos: { kubelet: { running: false, healthy: false } } }],
  ])('first rolls back the control plane whose %s is broken', (_what, cp2) => {
    const decision = decide(aborting({ except: { cp2, w1: { ...NOT_READY, stands: 'Before' } } }));

    expect(decision).toMatchObject(reverts('cp2'));
    expect(decision).not.toHaveProperty('stop');
  });

  it.each<[string, ObservationOptions]>([
    ['another one is unhealthy too', { except: { cp1: NO_ETCD, cp2: { apiServer: 'refused' } } }],
    ['another one cannot be read', { except: { cp1: NO_ETCD, cp2: { unknown: 'unreachable' } } }],
    ['it has nothing to take back', { except: { cp1: { ...NO_ETCD, stands: 'Before' } } }],
    [
      'it may still be restarting',
      {
        except: { cp2: { apiServer: 'refused' } },
        status: { applied: [wasTold('cp2', 'Accepting', { appliedAt: ago(30) })] },
      },
    ],
    [
      'it is behind the others',
      { stage: 'Issuing', targets: ['talos'], except: { cp1: { ...NO_ETCD, stands: 'Accepting' } } },
    ],
  ])('changes no node beside an unhealthy control plane if %s', (_why, options) => {
    expect(decide(aborting(options)).kind).toBe('wait');
  });

  it('takes the control planes before a broken worker, and that worker before the others', () => {
    const back = { stands: 'Before' } as const;

    expect(decide(aborting({ workers: 2, except: { w2: NOT_READY } }))).toMatchObject(reverts('cp1'));
    expect(decide(aborting({ workers: 2, except: { cp1: back, cp2: back, cp3: back, w2: NOT_READY } }))).toMatchObject(
      reverts('w2'),
    );
  });

  it('waits a limited time for the last node to recover, and then advises its reboot', () => {
    const applied = [wasTold('cp1', 'Pending')];
    const observation = aborting({ stands: 'Before', except: { cp1: NO_ETCD }, status: { applied } });

    expect(decide(observation)).toMatchObject({ kind: 'wait', reason: 'Reverting' });
    expect(decide({ ...observation, now: observation.now + 600_000 })).toMatchObject({
      effect: { kind: 'abandon' },
      message: expect.stringContaining('cp1 has not recovered since its rollback: reboot it'),
    });
  });

  it('first advises the reboot of a node that its rollback has not cured', () => {
    const observation = aborting({ except: { cp1: { ...NO_ETCD, stands: 'Before' } } });

    expect(remediesFor({ reason: 'EtcdNotWhole', message: '' }, observation)[0]).toMatchObject({
      action: 'reboot',
      node: 'cp1',
    });
  });
});
