import { describe, expect, it } from 'vitest';
import { ago, anObservation, NOW, type ObservationOptions } from '../../../../test/builders/rotation.ts';
import { DEFAULT_SETTINGS } from '../../context.ts';
import { decide } from '../../decide.ts';
import type { Observation, RootCaBundleReading, StaleWorkload } from '../../observation.ts';
import { contextOf } from '../../tracks.ts';
import { planOf } from '../plan.ts';
import { rootCaProjected } from './root-ca-bundle.ts';

const PUBLISHED = { state: 'Published', changedAt: ago(600) } as const;
const NONE = { policy: 'absent', missing: ['default'], marked: [], since: new Map() } as const;
const PROXY: StaleWorkload = {
  owner: 'kube-system/DaemonSet/kube-proxy',
  pods: 4,
  restartable: true,
  system: 'network',
};
const WEB: StaleWorkload = { owner: 'default/Deployment/web', pods: 2, restartable: true };
const IDLE: StaleWorkload = { ...WEB, usesApi: false };

function observed(
  bundle: Partial<RootCaBundleReading>,
  options: ObservationOptions = {},
  stale: StaleWorkload[] = [],
): Observation {
  const value: RootCaBundleReading = {
    policy: 'present',
    missing: [],
    marked: ['default'],
    since: new Map([['default', NOW - 600_000]]),
    ...bundle,
  };
  const kubernetes = { rootCaBundle: { known: true, value }, stalePods: { known: true, value: stale } } as const;
  return anObservation({ status: value.marked.length > 0 ? { rootCaBundle: PUBLISHED } : {}, kubernetes, ...options });
}

describe('the root CA bundle', () => {
  it('is recorded as Publishing and published before the first node changes', () => {
    expect(decide(observed(NONE, { stands: 'Before' }))).toMatchObject({
      effect: { kind: 'publish-root-ca-bundle' },
      mark: { rootCaBundle: { state: 'Publishing' } },
    });
  });

  it('is published again if someone deletes part of the admission policy that protects it', () => {
    expect(decide(observed({ policy: 'partial' }))).toMatchObject({ effect: { kind: 'publish-root-ca-bundle' } });
  });

  it('is not published if the rotation has reached Issuing without it', () => {
    expect(decide(observed(NONE, { stage: 'Issuing' }))).toMatchObject({ effect: { stage: 'Dropping' } });
  });

  it('delays Issuing while kubelets deliver it to pods, and a new namespace does not extend the delay', () => {
    const waited = (seconds: number): Observation =>
      observed(
        { since: new Map([['ci', NOW - 1_000]]) },
        { stage: 'AwaitingCredentials', status: { rootCaBundle: { ...PUBLISHED, projectingSince: ago(seconds) } } },
        [IDLE],
      );

    expect(decide(waited(89))).toMatchObject({ kind: 'wait', reason: 'ProjectingRootCABundle' });
    expect(decide(waited(90))).toMatchObject({ effect: { stage: 'Issuing' } });
    expect(decide(waited(86_400))).toMatchObject({ mark: { rootCaBundle: { projectingSince: ago(0) } } });
  });

  it('gets the full wait to reach running pods, counted from when publishing finished', () => {
    const rootCaBundle = { state: 'Published', changedAt: ago(60), projectingSince: ago(10) } as const;

    expect(decide(observed({}, { stage: 'AwaitingCredentials', status: { rootCaBundle } }, [IDLE])).message).toContain(
      '30 s left',
    );
  });

  it.each([
    ['a pod that was not restarted', { stale: WEB }, 290_000],
    ['that pod, after a long hand-off', { stale: WEB, seconds: 390 }, undefined],
    ['that pod in a rehearsal', { stale: WEB, aggregatorSettleMs: 110_000 }, 10_000],
    ['that pod after a leak', { stale: WEB, rotation: { compromised: true } }, undefined],
    ['an unaffected pod', { stale: IDLE }, undefined],
    ['that pod, while kubelets update it', { stale: IDLE, seconds: 10 }, 80_000],
    ['no pod at all', { stale: { ...WEB, pods: 0 }, seconds: 10 }, undefined],
  ])('gives client-go time to reread it, for %s', (_what, { stale, seconds = 100, rotation, ...settings }, leftMs) => {
    const rootCaBundle = { ...PUBLISHED, changedAt: ago(seconds), projectingSince: ago(0) };
    const since = new Map([['default', NOW - seconds * 1_000]]);
    const observation = observed({ since }, { stage: 'AwaitingCredentials', status: { rootCaBundle } }, [stale]);

    for (const restartWorkloads of ['Needed', 'System', 'Never']) {
      Object.assign(observation.operation.spec, { restartWorkloads, rotation });
      expect(rootCaProjected(contextOf(observation, { ...DEFAULT_SETTINGS, ...settings }))?.leftMs).toBe(leftMs);
    }
  });

  it('is left in place, with a cleanup command for the user, if the Kubernetes API stays down during an abort', () => {
    const rootCaBundle = { known: false, why: 'unreachable', message: 'refused' } as const;
    const at = (now: number): Observation =>
      observed({}, { now, deleted: true, stands: 'Before', kubernetes: { rootCaBundle } });

    expect(decide(at(NOW))).toMatchObject({ kind: 'wait', reason: 'RemovingRootCABundle' });
    expect(decide(at(NOW + 600_000)).message).toContain('kubectl delete validatingadmissionpolicybinding');
  });
});

describe('in a Kubernetes CA rotation before Kubernetes 1.30, where the root CA bundle is unsupported,', () => {
  const old = { ...NONE, policy: 'unsupported' } as const;

  it('the plan warns that pods lose API access', () => {
    expect(planOf(observed(old, { stage: 'Pending' })).warnings.join()).toContain('every pod loses API access');
  });

  it('system workloads restart in Issuing after the control planes are updated and before the workers', () => {
    const options = { restartWorkloads: 'System', except: { w1: { stands: 'Accepting' } } } as const;

    expect(decide(observed(old, options, [PROXY]))).toMatchObject({ effect: { kind: 'enter-stage' } });
    expect(decide(observed(old, { ...options, stage: 'Issuing' }, [PROXY]))).toMatchObject({
      effect: { owner: PROXY.owner },
    });
  });
});

describe('during a Kubernetes CA rotation', () => {
  it('no application restarts while a network workload is restarting', () => {
    const restarting = { ...PROXY, restart: { message: '1 of 4 pods are new', since: NOW } };

    expect(decide(observed({}, { restartWorkloads: 'Rolling' }, [restarting, WEB]))).toMatchObject({ kind: 'wait' });
  });

  it('a node that reverts to its old config during the hand-off is updated without waiting for the acknowledgement', () => {
    const annotations = { 'ichor.maesh.dev/credentials-handoff': '' };

    expect(
      decide(observed({}, { stage: 'AwaitingCredentials', annotations, except: { w1: { stands: 'Before' } } })),
    ).toMatchObject({ effect: { kind: 'apply-config', machine: 'w1' } });
  });

  it.each([
    ['names its CSR', NOW, '; CSR csr-7 is pending'],
    ['does not name the CSR of its previous kubelet', NOW - 8_000, ''],
  ])('a kubelet without a serving certificate blocks progress, and the message %s', (_what, createdAt, found) => {
    const kubelet = { running: true, healthy: true, startedAt: NOW };
    const observation = anObservation({
      stage: 'Dropping',
      workers: 2,
      stands: 'Issuing',
      except: { w1: { stands: 'Dropping', talos: { lacksServingCertificate: true, kubelet } } },
      kubernetes: {
        servingRequests: { known: true, value: [{ node: 'w1', name: 'csr-7', state: 'pending', createdAt }] },
      },
    });

    expect(decide(observation)).toMatchObject({
      kind: 'blocked',
      message: `w1: the kubelet has no serving certificate from the new CA${found}`,
    });
  });

  it.each([
    ['1.11.9', true],
    ['1.12.6', true],
    ['1.12.7', false],
    ['1.13.0', false],
  ])('the plan advises rebooting workers afterwards only before Talos 1.12.7 (%s: %s)', (version, needed) => {
    const { warnings } = planOf(anObservation({ stage: 'Pending', except: { w1: { talos: { version } } } }));

    expect(warnings.join().includes('Reboot these workers')).toBe(needed);
  });
});

describe('an Ichor process that takes over a rotation in Finalizing', () => {
  it.each([
    [5_000, 'NotQuiescent'],
    [60_000, 'Completed'],
  ])(
    'waits before it completes, in case the previous process is still removing the root CA bundle (after %i ms: %s)',
    (watchedMs, reason) => {
      const status = { stageStartedAt: ago(600), rootCaBundle: { state: 'Removed', changedAt: ago(300) } } as const;

      expect(decide(observed(NONE, { stage: 'Finalizing', status, watchedMs }))).toMatchObject({ reason });
    },
  );
});
