import { describe, expect, it } from 'vitest';
import { ago, anObservation, type ObservationOptions, withoutSubject } from '../../../../test/builders/rotation.ts';
import { decide } from '../../decide.ts';

function finalizing(options: ObservationOptions = {}) {
  return anObservation({ stage: 'Finalizing', targets: ['talos', 'etcd'], ...options });
}

const apid = {
  what: 'talos client certificate at 10.0.0.1:50000',
  outcome: 'refused',
  message: 'bad certificate',
} as const;
const etcd = { what: 'etcd client certificate at 10.0.0.2:2379', message: 'it was let in' } as const;

describe('the Finalizing stage', () => {
  it('starts by writing all the new CAs to the bundle in one step', () => {
    expect(decide(finalizing({ store: { bundleReplaced: false } }))).toEqual({
      kind: 'act',
      effect: { kind: 'replace-bundle' },
      reason: 'ReplacingBundle',
      message: 'replacing talos, etcd in the bundle',
    });
  });

  it('checks that the old credentials are rejected', () => {
    expect(decide(finalizing({ refusals: undefined }))).toEqual({
      kind: 'wait',
      reason: 'ProvingRefusal',
      message: 'verifying that the old credentials are rejected',
      recheckAfterMs: 1500,
    });
  });

  it('keeps waiting if the old credentials have not been tried on any endpoint', () => {
    expect(decide(finalizing({ refusals: [] }))).toMatchObject({ kind: 'wait', reason: 'ProvingRefusal' });
  });

  it('blocks if an endpoint accepts an old credential', () => {
    expect(decide(finalizing({ refusals: [apid, { ...etcd, outcome: 'accepted' }] }))).toEqual({
      kind: 'blocked',
      reason: 'OldCredentialAccepted',
      message: 'etcd client certificate at 10.0.0.2:2379: it was let in; expected it to be refused',
      recheckAfterMs: 30_000,
    });
  });

  it('retries an inconclusive check that an old credential is rejected, and blocks after three minutes', () => {
    const refusals = [apid, { ...etcd, outcome: 'unknown', message: 'timeout' }] as const;
    const expected = { reason: 'ProvingRefusal', message: 'etcd client certificate at 10.0.0.2:2379: timeout' };

    expect(decide(finalizing({ refusals, status: { stageStartedAt: ago(179) } }))).toMatchObject({
      ...expected,
      kind: 'wait',
      recheckAfterMs: 1500,
    });
    expect(withoutSubject(decide(finalizing({ refusals, status: { stageStartedAt: ago(180) } })))).toEqual({
      ...expected,
      kind: 'blocked',
      recheckAfterMs: 30_000,
    });
  });

  it('blocks if an endpoint cannot be probed with the old credentials, unless unreachableEndpoints is Report', () => {
    const refusals = [apid, { ...etcd, outcome: 'unreachable', message: 'connect ETIMEDOUT' }] as const;
    const waiting = { status: { stageStartedAt: ago(179) } };
    const settled = { status: { stageStartedAt: ago(180) } };
    const report = { unreachableEndpoints: 'Report' } as const;
    const held = { reason: 'ProvingRefusal', message: 'etcd client certificate at 10.0.0.2:2379: connect ETIMEDOUT' };

    expect(decide(finalizing({ refusals, ...settled }))).toMatchObject({ kind: 'blocked', ...held });
    expect(decide(finalizing({ refusals, ...settled, unreachableEndpoints: 'Hold' }))).toMatchObject({
      kind: 'blocked',
      ...held,
    });
    expect(decide(finalizing({ refusals, ...waiting, ...report }))).toMatchObject({ kind: 'wait', ...held });
    expect(decide(finalizing({ refusals, ...settled, ...report }))).toEqual({
      kind: 'act',
      effect: { kind: 'enter-stage', stage: 'Done' },
      reason: 'Completed',
      message:
        'talos, etcd: nothing is left on the old certificate authorities; not verified, because unreachable: etcd client certificate at 10.0.0.2:2379: connect ETIMEDOUT',
    });
  });

  it('lists every endpoint that could not be probed with the old credentials in the completion message', () => {
    const unreachable = { outcome: 'unreachable', message: 'connect ETIMEDOUT' } as const;
    const refusals = [
      { ...apid, ...unreachable },
      { ...etcd, ...unreachable },
    ];
    const options = { refusals, status: { stageStartedAt: ago(180) }, unreachableEndpoints: 'Report' } as const;

    expect(decide(finalizing(options))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Done' },
      message:
        'talos, etcd: nothing is left on the old certificate authorities; not verified, because unreachable: talos client certificate at 10.0.0.1:50000: connect ETIMEDOUT; etcd client certificate at 10.0.0.2:2379: connect ETIMEDOUT',
    });
  });

  it('blocks if an old credential is accepted or its probe is inconclusive, even if unreachableEndpoints is Report', () => {
    const silent = { ...etcd, outcome: 'unreachable', message: 'connect ETIMEDOUT' } as const;
    const options = { status: { stageStartedAt: ago(999) }, unreachableEndpoints: 'Report' } as const;

    expect(
      decide(finalizing({ ...options, refusals: [silent, { ...etcd, outcome: 'unknown', message: 'closed: ' }] })),
    ).toMatchObject({
      kind: 'blocked',
      reason: 'ProvingRefusal',
      message: 'etcd client certificate at 10.0.0.2:2379: closed: ',
    });
    expect(decide(finalizing({ ...options, refusals: [silent, { ...etcd, outcome: 'accepted' }] }))).toMatchObject({
      kind: 'blocked',
      reason: 'OldCredentialAccepted',
    });
  });

  it('uncordons a node that the rotation cordoned', () => {
    const except = { cp2: { node: { cordoned: true, cordonedByUs: true } }, w1: { node: { cordoned: true } } };

    expect(decide(finalizing({ except }))).toEqual({
      kind: 'act',
      effect: { kind: 'uncordon', machine: 'cp2' },
      reason: 'RollingControlPlanes',
      message: 'cp2 is still cordoned by this rotation; uncordoning it',
    });
  });

  it('enters Done once everything is verified', () => {
    expect(decide(finalizing())).toEqual({
      kind: 'act',
      effect: { kind: 'enter-stage', stage: 'Done' },
      reason: 'Completed',
      message: 'talos, etcd: nothing is left on the old certificate authorities',
    });
  });

  it('applies the Dropping config to a node that joined with the Issuing config', () => {
    expect(decide(finalizing({ except: { cp3: { stands: 'Issuing' } } }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp3', stage: 'Dropping' },
    });
  });
});
