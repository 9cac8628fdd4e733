import { expect, it } from 'vitest';
import { ago, anObservation } from '../../../test/builders/rotation.ts';
import { contextOf } from '../tracks.ts';
import { upgraderWarnings, yieldToUpgrades } from './wait.ts';

const tuppr = (active, jobs = [], isSuspended = false) => ({
  upgraders: [{ name: 'tuppr', active, jobs, isSuspended }],
});
const act = (kind) => ({ kind: 'act', effect: { kind, machine: 'cp1' }, reason: 'Starting', message: '' });
const beside = (upgraders, options = {}) => contextOf({ ...anObservation(options), ...upgraders });

it.each(['apply-config', 'apply-keys', 'revert-config', 'cordon', 'reboot'])(
  'a disruptive action (%s) is delayed while another controller upgrades the cluster',
  (kind) => {
    expect(yieldToUpgrades(beside(tuppr(['Node w1'])), act(kind))).toMatchObject({ reason: 'UpgradeInProgress' });
    expect(yieldToUpgrades(beside(tuppr([])), act(kind))).toEqual(act(kind));
  },
);

it('a rotation blocks after waiting an hour for an upgrade controller, and advises suspending that controller', () => {
  const waitingFor = (seconds) => {
    const waits = [{ cause: 'UpgradeInProgress', until: ago(seconds - 3_600) }];
    return yieldToUpgrades(beside(tuppr(['Node w1']), { status: { waits } }), act('reboot'));
  };

  expect(waitingFor(3_599).kind).toBe('wait');
  expect(waitingFor(3_600)).toMatchObject({
    kind: 'blocked',
    remedies: [{ description: expect.stringContaining('suspend') }],
  });
});

it('Ichor still uncordons a node during an upgrade, because the upgrade may be waiting for that node', () => {
  expect(yieldToUpgrades(beside(tuppr(['Node w1'])), act('uncordon'))).toEqual(act('uncordon'));
});

it.each([
  ['a leak response', { spec: { rotation: { compromised: true } } }],
  ['an abort', { deleted: true }],
  ['a drained node', { status: { etcdDraining: 'cp1' } }],
])('an urgent reboot (for %s) waits for a running upgrade Job, but not for a stalled one', (_name, options) => {
  const stalled = tuppr(['TalosUpgrade cluster', 'Job upgrades/w1']);
  const running = tuppr(['Job upgrades/w1'], ['Job upgrades/w1']);

  expect(yieldToUpgrades(beside(stalled, options), act('reboot'))).toEqual(act('reboot'));
  expect(yieldToUpgrades(beside(running, options), act('reboot'))).toMatchObject({ reason: 'UpgradeInProgress' });
});

it('the plan warns about an active upgrade controller, with the commands to suspend and resume that controller', () => {
  expect(upgraderWarnings(tuppr([]))).toEqual([
    expect.stringMatching(/^tuppr can reboot.* --field-manager=flux-client-side-apply .*\/suspend=true .*\/suspend-$/),
  ]);
  expect(upgraderWarnings(tuppr([], [], true))).toEqual([]);
});
