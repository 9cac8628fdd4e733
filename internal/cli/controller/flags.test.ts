import { expect, it } from 'vitest';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { controllerFlags } from './flags.ts';

it('the controller allows no evacuation hook and uses the default waits unless flags change them', () => {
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
])('the controller rejects an invalid %s with an error that mentions the flag: %j', (flag, options) => {
  expect(() => controllerFlags({ listen: ':0', ...options })).toThrow(flag);
});
