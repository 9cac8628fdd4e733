import { expect, it } from 'vitest';
import { upgraderWarnings, yieldToUpgrades } from './wait.ts';

const tuppr = (active, isSuspended = false) => ({ upgraders: [{ name: 'tuppr', active, isSuspended }] });
const act = (kind) => ({ kind: 'act', effect: { kind, machine: 'cp1' }, reason: 'Starting', message: '' });

it.each(['apply-config', 'apply-keys', 'revert-config', 'cordon', 'reboot'])('holds %s during an upgrade', (kind) => {
  expect(yieldToUpgrades(tuppr(['Node w1']), act(kind))).toMatchObject({ kind: 'wait', reason: 'UpgradeInProgress' });
  expect(yieldToUpgrades(tuppr([]), act(kind))).toEqual(act(kind));
});

it('still uncordons a node, which the upgrade may be waiting for', () => {
  expect(yieldToUpgrades(tuppr(['Node w1']), act('uncordon'))).toEqual(act('uncordon'));
});

it('warns in the plan until the controller is suspended', () => {
  expect(upgraderWarnings(tuppr([]))).toEqual([expect.stringMatching(/^tuppr can reboot.*\/suspend=true$/)]);
  expect(upgraderWarnings(tuppr([], true))).toEqual([]);
});
