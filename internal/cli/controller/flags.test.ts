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

it('`ichor controller` reads durations as the other commands do', () => {
  expect(controllerFlags({ listen: ':0', resync: '1h30m', settle: '1m5s', rebootRetry: '1m30s' })).toMatchObject({
    resyncMs: 5_400_000,
    settings: { aggregatorSettleMs: 65_000, rebootRetryMs: 90_000 },
  });
});

it.each([
  ['--resync', { resync: '1d1s' }],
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
