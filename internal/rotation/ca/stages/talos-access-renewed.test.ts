import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { ago, anObservation } from '../../../../test/builders/rotation.ts';
import { NEW, OLD } from '../../../../test/builders/rotation-material.ts';
import { decide } from '../../decide.ts';
import type { TalosAccessReading } from '../../observation.ts';
import { contextOf } from '../../tracks.ts';
import { talosAccessRenewed } from './talos-access-renewed.ts';

// Programs that use a Secret which Talos did not renew would lose access as soon as the old CA is dropped.
describe('before the old Talos CA is dropped', () => {
  function decided(access: readonly TalosAccessReading[], stageStartedAt?: string) {
    return decide(
      anObservation({
        stage: 'Issuing',
        targets: ['talos'],
        kubernetes: { talosAccess: { known: true, value: access } },
        ...(stageStartedAt === undefined ? {} : { status: { stageStartedAt, applied: [] } }),
      }),
    );
  }

  it('the rotation continues if no Secret of a talos.dev ServiceAccount has a certificate from the old CA', () => {
    for (const access of [
      [],
      [{ name: 'default/backup', issuer: NEW.talos, pods: ['a'] }],
      [{ name: 'x/y', pods: [] }],
    ]) {
      const decision = decided(access);

      assert.equal(decision.kind === 'act' && decision.effect.kind, 'enter-stage', JSON.stringify(decision));
    }
  });

  it('the rotation waits for a talos.dev Secret from the old CA, and reports the Secret and its pods', () => {
    const decision = decided([{ name: 'default/backup', issuer: OLD.talos, pods: ['a', 'b', 'c', 'd'] }], ago(1));

    assert.deepEqual(decision, {
      kind: 'wait',
      limit: { cause: 'RenewingTalosAccess', until: '2026-11-05T12:02:59.000Z' },
      reason: 'RenewingTalosAccess',
      message:
        'Secrets with a certificate of the old Talos CA: default/backup (used by a, b, c and 1 more); waiting for Talos to renew them',
      recheckAfterMs: 1_500,
    });
  });

  it('the status message lists every talos.dev Secret from the old CA, each with up to three pods that use it', () => {
    const { message } = decided([
      { name: 'default/backup', issuer: OLD.talos, pods: ['a', 'b', 'c'] },
      { name: 'ops/exporter', issuer: OLD.talos, pods: ['d'] },
    ]);

    assert.equal(
      message,
      'Secrets with a certificate of the old Talos CA: default/backup (used by a, b, c), ops/exporter (used by d); waiting for Talos to renew them',
    );
  });

  it('the rotation waits until the talos.dev Secrets are read', () => {
    const observation = anObservation({ stage: 'Issuing', targets: ['talos'] });
    const { talosAccess: _unread, ...kubernetes } = observation.kubernetes;

    assert.deepEqual(decide({ ...observation, kubernetes }), {
      kind: 'wait',
      reason: 'RenewingTalosAccess',
      message: 'reading the Secrets of talos.dev ServiceAccounts',
      recheckAfterMs: 1_500,
    });
  });

  it('a talos.dev Secret with an unknown issuer causes no wait, even if the rotation record lacks the Talos CA', () => {
    const talosAccess = { known: true, value: [{ name: 'x/y', pods: [] }] } as const;
    const context = contextOf(anObservation({ stage: 'Issuing', targets: ['talos'], kubernetes: { talosAccess } }));

    assert.equal(talosAccessRenewed({ ...context, material: {} }), undefined);
  });

  it('the rotation blocks if Talos does not renew a talos.dev Secret from the old CA', () => {
    const decision = decided([{ name: 'default/backup', issuer: OLD.talos, pods: [] }], ago(3_600));

    assert.deepEqual(decision, {
      kind: 'blocked',
      reason: 'RenewingTalosAccess',
      message: 'Secrets with a certificate of the old Talos CA: default/backup; waiting for Talos to renew them',
      recheckAfterMs: 30_000,
    });
  });

  it('the rotation reports KubernetesUnknown if the talos.dev Secrets cannot be read', () => {
    const talosAccess = { known: false, why: 'failed', message: 'forbidden' } as const;
    const observation = anObservation({ stage: 'Issuing', targets: ['talos'], kubernetes: { talosAccess } });

    const decision = decide(observation);

    assert.equal(decision.reason, 'KubernetesUnknown');
    assert.equal(decision.message, 'talos.dev ServiceAccounts: forbidden');
  });
});
