import { describe, expect, it } from 'vitest';
import type { CaRotationStatus } from '../../api/v1alpha1/index.ts';
import type { MachineOptions } from '../../test/builders/machine.ts';
import { ago, anObservation, type ObservationOptions, wasTold, withoutSubject } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';

type Call = CaRotationStatus['inFlight'][number];

/**
 * A call sent to `cp2` in `boot-1`, whose deadline passed this many seconds ago. A negative number is in the future.
 */
function lost(seconds: number, call: Partial<Call> = {}): Call {
  return { machine: 'cp2', call: 'apply', bootID: 'boot-1', deadline: ago(seconds), ...call };
}

function decideAfter(calls: Call[], cp2: MachineOptions = {}, options: ObservationOptions = {}) {
  // cp1 still needs the config, so only the lost call keeps Ichor from sending it.
  const except = { cp1: { stands: 'Before' } as const, cp2, ...options.except };
  return decide(anObservation({ ...options, except, status: { inFlight: calls, ...options.status } }));
}

describe('after the reply to an apply or reboot call to a node is lost', () => {
  it.each([-30, 0, 9])("nothing is sent until ten seconds past the call's deadline (%i s past)", (seconds) => {
    expect(decideAfter([lost(seconds)])).toEqual({
      kind: 'wait',
      reason: 'NotQuiescent',
      message: expect.stringMatching(/^the reply of cp2 to apply was lost; waiting \d+ s, until \d\d:\d\d:\d\d UTC/),
      recheckAfterMs: 1500,
      watch: ['cp2'],
    });
  });

  it('the call is cleared from the status ten seconds after its deadline if the node is reachable', () => {
    expect(decideAfter([lost(10)])).toEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'NotQuiescent',
      message: 'the reply of cp2 to apply was lost; it can no longer take effect',
      mark: { inFlight: [] },
    });
  });

  it("a newly started Ichor process waits 40 seconds, even if the call's stored deadline passed long ago", () => {
    const hourAgo = lost(3_600);

    expect(decideAfter([hourAgo], {}, { watchedMs: 39_999 })).toMatchObject({ kind: 'wait', reason: 'NotQuiescent' });
    expect(decideAfter([hourAgo], {}, { watchedMs: 40_000 })).toMatchObject({ mark: { inFlight: [] } });
  });

  it('the call is cleared from the status at once if the node has rebooted', () => {
    expect(decideAfter([lost(-30)], { boot: 'boot-2' })).toMatchObject({ mark: { inFlight: [] } });
  });

  it.each(['boot-1', 'boot-2'])('Ichor waits a minute longer for a proxied call, even after a reboot (%s)', (boot) => {
    expect(decideAfter([lost(69, { via: 'cp1' })], { boot })).toMatchObject({ kind: 'wait', reason: 'NotQuiescent' });
    expect(decideAfter([lost(70, { via: 'cp1' })], { boot })).toMatchObject({ mark: { inFlight: [] } });
  });

  it('nothing is sent to any node while the called node is unreachable', () => {
    expect(withoutSubject(decideAfter([lost(600)], { unknown: 'unreachable' }))).toEqual({
      kind: 'blocked',
      reason: 'MachineUnknown',
      message: 'the reply of cp2 to apply was lost, and it has been unreachable since',
      recheckAfterMs: 30_000,
    });
  });

  it('an unreachable node that was just updated causes a wait, not a block', () => {
    const status = { applied: [wasTold('cp2', 'Accepting', { appliedAt: ago(45) })] };

    expect(decideAfter([lost(15)], { unknown: 'unreachable' }, { status })).toMatchObject({
      kind: 'wait',
      reason: 'MachineUnknown',
    });
  });

  it('an unreachable node causes a wait, not a block, if Ichor is rebooting that node', () => {
    const status = {
      etcdRebooting: 'cp2',
      etcdRebootBootID: 'boot-1',
      etcdRestartedAt: ago(60),
      etcdRebootSince: ago(60),
    };

    expect(
      decideAfter([lost(30, { call: 'reboot' })], { unknown: 'unreachable' }, { targets: ['etcd'], status }),
    ).toMatchObject({
      kind: 'wait',
      reason: 'RebootingEtcd',
    });
  });

  it('Ichor waits for the call to expire even while a different node is rebooting', () => {
    const status = { etcdRebooting: 'cp2', etcdRebootBootID: 'boot-1', etcdRestartedAt: ago(60) };
    const calls = [lost(30, { call: 'reboot' }), lost(-5, { machine: 'cp3' })];

    expect(decideAfter(calls, { unknown: 'unreachable' }, { targets: ['etcd'], status })).toMatchObject({
      kind: 'wait',
      reason: 'NotQuiescent',
      message: expect.stringContaining('the reply of cp3 to apply was lost; waiting'),
    });
  });

  it('Ichor waits until a reboot call can no longer take effect, even if the node is already unreachable', () => {
    const status = {
      etcdRebooting: 'cp2',
      etcdRebootBootID: 'boot-1',
      etcdRestartedAt: ago(20),
      etcdRebootSince: ago(20),
    };

    expect(
      decideAfter([lost(-10, { call: 'reboot' })], { unknown: 'unreachable' }, { targets: ['etcd'], status }),
    ).toMatchObject({
      reason: 'NotQuiescent',
      message: expect.stringContaining('the reply of cp2 to reboot was lost, and it does not answer'),
    });
  });

  it('the call is cleared from the status if the node has left the cluster', () => {
    const observation = anObservation({ status: { inFlight: [lost(10, { machine: 'cp9' })] } });

    expect(decide(observation)).toMatchObject({
      message: 'the reply of cp9 to apply was lost; the node is no longer part of the cluster',
      mark: { inFlight: [] },
    });
  });

  it('the call still blocks the rotation if the node is missing from an incomplete node list', () => {
    const inFlight = [lost(10, { machine: 'cp9' })];

    expect(
      decide(anObservation({ machinesIncomplete: 'no API server listed the Nodes', status: { inFlight } })),
    ).toMatchObject({
      kind: 'blocked',
      reason: 'MachineUnknown',
    });
  });

  it('each of several lost calls has its own wait', () => {
    const calls = [lost(10), lost(-5, { machine: 'w1' })];

    expect(decideAfter(calls)).toMatchObject({ mark: { inFlight: [calls[1]] } });
    expect(decideAfter([lost(-5, { machine: 'w1' })])).toMatchObject({
      reason: 'NotQuiescent',
      message: expect.stringContaining('the reply of w1 to apply was lost; waiting'),
    });
  });

  it('even a paused operation reports that it is waiting for the call to expire', () => {
    expect(decideAfter([lost(5)], {}, { paused: true })).toMatchObject({ reason: 'NotQuiescent' });
  });

  it('an abort does not start until the call can no longer take effect', () => {
    expect(decideAfter([lost(9)], {}, { deleted: true })).toEqual({
      kind: 'wait',
      reason: 'NotQuiescent',
      message: expect.stringContaining('the reply of cp2 to apply was lost; waiting 1 s'),
      recheckAfterMs: 1500,
      // The wait watches cp2, although during an abort only time can end it.
      watch: ['cp2'],
    });
    expect(decideAfter([lost(10)], {}, { deleted: true })).toMatchObject({ reason: 'Reverting' });
  });
});
