import { expect, it } from 'vitest';
import { givesPodsTalosAccess } from './talos-api-access.ts';

const feature = (settings) => `machine:\n  features:\n    kubernetesTalosAPIAccess: ${settings}\n`;

it.each([
  [feature('{enabled: true}'), true],
  [feature('{enabled: yes}'), true],
  ['machine: {}\n---\napiVersion: v1alpha1\nkind: KubeTalosAPIAccessConfig\n', true],
  [feature('{enabled: false, allowedRoles: [os:reader]}'), false],
  [feature('{allowedRoles: [os:reader]}'), false],
  [feature(''), false],
  ['machine: {}\n# kubernetesTalosAPIAccess:\n#   enabled: true\n', false],
])('reads from %j whether pods have Talos API access', (config, expected) => {
  expect(givesPodsTalosAccess(config)).toBe(expected);
});
