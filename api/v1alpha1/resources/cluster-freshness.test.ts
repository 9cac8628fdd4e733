import { expect, it } from 'vitest';
import { believedStatus } from './cluster-freshness.ts';

const observedAt = '2026-11-05T12:00:00.000Z';
const after = (minutes: number) => Date.parse(observedAt) + minutes * 60_000;
const metadata = { creationTimestamp: observedAt };
const conditions = Object.entries({ Ready: 'True', Healthy: 'True', Drifted: 'False', BundleBackupStale: 'True' }).map(
  ([type, status]) => ({ type, status, reason: '', message: '', lastTransitionTime: observedAt }),
);

it('treats a TalosCluster status as current until its staleAt time, and as stale afterwards', () => {
  const status = { observedAt, staleAt: new Date(after(120)).toISOString(), conditions, findings: [] };

  expect(believedStatus({ metadata, status }, after(120))).toEqual({ conditions, findings: [] });
  expect(believedStatus({ metadata, status }, after(121)).stale).toBeDefined();
});

it('sets the healthy conditions of a stale TalosCluster status to Unknown, and adds a finding about its age', () => {
  const drift = { kind: 'Drift', message: 'w1 differs' };
  const believed = believedStatus({ metadata, status: { observedAt, conditions, findings: [drift] } }, after(13));

  expect(believed.conditions.map(({ status }) => status)).toEqual(['Unknown', 'Unknown', 'Unknown', 'True']);
  expect(believed.findings).toEqual([{ kind: 'Unreadable', message: expect.stringContaining(observedAt) }, drift]);
});

it('reports a finding for a TalosCluster that still has no status some time after it was created', () => {
  expect(believedStatus({ metadata }, after(1)).findings).toBeUndefined();
  expect(believedStatus({ metadata }, after(13)).findings).toHaveLength(1);
});
