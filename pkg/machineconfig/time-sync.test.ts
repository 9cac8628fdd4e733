import { expect, it } from 'vitest';
import { hasTimeSyncTimeout } from './time-sync.ts';

const BASE = 'version: v1alpha1\nmachine:\n  type: worker\n';
const DOCUMENT = `${BASE}---\napiVersion: v1alpha1\nkind: TimeSyncConfig\n`;

it.each([
  [BASE, false],
  [`${BASE}  time:\n    servers: [ntp1.example]\n`, false],
  [`${BASE}  time:\n    bootTimeout: 0s\n`, false],
  [`${BASE}  time: {bootTimeout: "2m0s"}\n`, true],
  [`${DOCUMENT}enabled: true\n`, false],
  [`${DOCUMENT}bootTimeout: 90s\n`, true],
])('detects whether the config %j limits the wait for time sync at boot (expected: %s)', (config, expected) => {
  expect(hasTimeSyncTimeout(config)).toBe(expected);
});
