import { describe, expect, it } from 'vitest';
import { ago, anObservation, wasTold } from '../../../test/builders/rotation.ts';
import { needsOf } from '../ca/needs.ts';
import { planOf } from '../ca/plan.ts';
import { decide } from '../decide.ts';
import { remember } from '../pass.ts';
import { hasRebooted } from '../proof.ts';
import { contextOf } from '../tracks.ts';

const PLANES = ['cp1', 'cp2', 'cp3'];
const RESTARTS = { isDue: false, restartsApiServer: true };
const RESTARTED = {
  version: '1.15.0',
  etcdRestart: { ...RESTARTS, isConfirmed: true },
  etcdService: { running: true, healthy: true, startedAt: 2_000 },
};
const LOADED = {
  casAt: 1_000,
  apiServerFilesAt: 1_100,
  apiServerStartedAt: 3_000,
  newCa: 'accepted',
  oldCa: 'refused',
};

/** Talos has restarted etcd on every control plane, and none has rebooted. `cp1` holds what differs on that node. */
function restarted({ stage = 'Dropping', reboots, spared = ['cp2', 'cp3'], ...cp1 } = {}) {
  const applied = PLANES.map((name) =>
    wasTold(name, stage, { bootID: 'boot-1', spared: spared.includes(name), ...(name === 'cp1' && cp1.applied) }),
  );
  const except = Object.fromEntries(
    PLANES.map((name) => [name, { talos: { ...RESTARTED, ...(name === 'cp1' && cp1.talos) } }]),
  );
  const base = anObservation({ stage, targets: ['etcd'], leader: 'cp3', except, status: { applied } });
  const etcdLoaded = cp1.reading ?? { known: true, value: { ...LOADED, ...cp1.loaded } };
  return {
    ...base,
    operation: { ...base.operation, spec: { ...base.operation.spec, reboots } },
    machines: base.machines.map((machine) => (machine.name === 'cp1' ? { ...machine, etcdLoaded } : machine)),
  };
}

const CORDONS_CP1 = { effect: { kind: 'cordon', machine: 'cp1' } };
const FIREWALLED = { known: false, why: 'unreachable', message: 'port 2379 is closed' };

describe('by default, a control plane', () => {
  it.each([
    ['Accepting', undefined],
    ['Dropping', 'refused'],
  ])('is spared in %s once all the evidence is there', (stage, oldCa) => {
    const decision = decide(restarted({ stage, loaded: { oldCa } }));

    expect(decision).toMatchObject({ effect: { kind: 'update-status' }, mark: { etcdRestarted: ['cp1'] } });
    expect(decision.mark.applied.map(({ spared }) => spared)).toEqual([true, true, true]);
  });

  it.each([
    ['its Talos has no fingerprints', { talos: { etcdRestart: { isDue: false, restartsApiServer: false } } }],
    ['its Talos is older', { talos: { etcdRestart: undefined } }],
    ['Ichor only stopped waiting for a fingerprint', { talos: { etcdRestart: RESTARTS } }],
    ["only etcd's container restarted", { loaded: { casAt: 2_500 } }],
    ['the start of the service is unknown', { talos: { etcdService: { running: true, healthy: true } } }],
    ['the time of its CAs is unknown', { loaded: { casAt: 0 } }],
    ['kube-apiserver is older than its files', { loaded: { apiServerFilesAt: 3_000 } }],
    ['the start of kube-apiserver is unknown', { loaded: { apiServerStartedAt: undefined } }],
    ['etcd refuses the new CA', { loaded: { newCa: 'refused' } }],
    ['etcd accepts the old CA', { loaded: { oldCa: 'accepted' } }],
    ['the old CA was not tried', { loaded: { oldCa: undefined } }],
    ['pods have Talos API access', { talos: { podsHaveTalosAccess: true } }],
    ['its port is closed', { reading: FIREWALLED }],
    ['it came back two stages behind', { applied: { leftBehind: true } }],
    ['the owner changes to always', { reboots: 'Always', spared: PLANES }],
  ])('reboots if %s', (_name, options) => {
    expect(decide(restarted(options))).toMatchObject(CORDONS_CP1);
  });

  it('is neither spared nor rebooted while its etcd is unhealthy', () => {
    const talos = { etcdService: { ...RESTARTED.etcdService, healthy: false } };

    expect(decide(restarted({ talos }))).toMatchObject({ reason: 'EtcdNotWhole' });
  });

  it('gets three minutes from its apply for the evidence to arrive', () => {
    const decidedAt = (seconds) => decide(restarted({ reading: FIREWALLED, applied: { appliedAt: ago(seconds) } }));

    expect(decidedAt(179)).toMatchObject({
      kind: 'wait',
      message: 'cp1 will reboot unless this passes: port 2379 is closed',
    });
    expect(decidedAt(180)).toMatchObject(CORDONS_CP1);
  });

  it('stays spared without further probes', () => {
    const observation = restarted({ spared: PLANES, reading: FIREWALLED });

    expect(decide(observation)).toMatchObject({ effect: { kind: 'enter-stage', stage: 'Finalizing' } });
    expect(needsOf(observation).etcdLoaded).toEqual([]);
  });

  it('stays spared through a change of keys but not of CAs, and never counts as rebooted', () => {
    const context = contextOf(restarted({ spared: PLANES }));
    const [cp1] = context.observation.machines;
    const entryAfter = (changesCas) => remember(context, [], cp1, { changesCas })[0];

    expect([entryAfter(false).spared, entryAfter(true).spared]).toEqual([true, undefined]);
    expect([hasRebooted(context, cp1), entryAfter(false).rebooted]).toEqual([false, undefined]);
  });
});

describe('the plan on nodes that report fingerprints of the etcd CAs', () => {
  it('has no reboot, and one line about the fallback', () => {
    const { reboots, stages, checks, warnings } = planOf(restarted({ stage: 'Pending', spared: [] }));

    expect(reboots).toEqual({ atLeast: 0, atMost: 9 });
    expect([...stages.flatMap((each) => each.reboots), ...checks.reboot]).toEqual([]);
    expect(warnings.filter((each) => /reboot|drain/i.test(each))).toEqual([expect.stringContaining('but asks first')]);
  });

  it('says that the reboots of --reboots always are not needed', () => {
    const { reboots, warnings } = planOf(restarted({ stage: 'Pending', reboots: 'Always', spared: [] }));

    expect(reboots).toEqual({ atLeast: 6, atMost: 9 });
    expect(warnings.join()).toContain('reboot as requested, although Talos restarts their etcd itself');
  });

  it('counts the reboots of a node that has not been upgraded', () => {
    const { reboots, stages, warnings } = planOf(
      restarted({ stage: 'Pending', spared: [], talos: { etcdRestart: undefined } }),
    );

    expect(reboots).toEqual({ atLeast: 2, atMost: 9 });
    expect(stages[1]).toMatchObject({ reboots: ['cp1'], rebootsSkippable: false, mayBeSpared: ['cp2', 'cp3'] });
    expect(warnings.join()).toContain('still reboot, because their Talos does not restart etcd: cp1.');
  });
});
