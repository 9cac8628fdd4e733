import { expect, it } from 'vitest';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { controllerFlags } from './flags.ts';

it('`ichor controller` by default allows no evacuation hook and uses the default engine settings', () => {
  expect(controllerFlags({ listen: '[::1]:9000' })).toMatchObject({
    allowedHooks: [],
    settings: DEFAULT_SETTINGS,
    listen: { host: '::1', port: 9_000 },
  });
});

it.each([
  ['--listen', { listen: '8080' }],
  ['--listen', { listen: ':70000' }],
  ['--settle', { settle: '3m' }],
  ['--resync', { resync: '0s' }],
  ['--reboot-retry', { rebootRetry: 'soon' }],
  ['--allow-evacuation-hook', { allowEvacuationHook: '/a,b' }],
])(
  '`ichor controller` rejects an invalid value for the flag %s, and names the flag in the error: %j',
  (flag, options) => {
    expect(() => controllerFlags({ listen: ':0', ...options })).toThrow(flag);
  },
);
