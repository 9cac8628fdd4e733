import { expect, it } from 'vitest';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { controllerFlags } from './flags.ts';

it('allows no hook and shortens no wait by default', () => {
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
])('names %s in the error for the flags %j', (flag, options) => {
  expect(() => controllerFlags({ listen: ':0', ...options })).toThrow(flag);
});
