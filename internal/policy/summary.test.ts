import { expect, it } from 'vitest';
import { lastRunOf } from './summary.ts';

it("counts only the kinds of rotation that a policy schedules as the policy's last run", () => {
  const ca = { kind: 'certificateAuthorities', completedAt: '2026-03-02T00:00:00Z' };
  const key = { kind: 'etcdEncryption', completedAt: '2026-03-01T00:00:00Z' };
  const spec = { etcdEncryption: { interval: '168h' } };

  expect(lastRunOf(spec, [{ lastRuns: [ca] }])).toBeUndefined();
  expect(lastRunOf(spec, [{ lastRuns: [ca] }, { lastRuns: [key] }])).toBe(key.completedAt);
});
