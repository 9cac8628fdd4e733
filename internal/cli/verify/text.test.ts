import { expect, it } from 'vitest';
import { createRelay, resultText } from './text.ts';

it('ends with a verdict, and the reason for each step that failed or did not run', () => {
  const steps = [
    { id: 'before', outcome: 'passed', tookMs: 2_000, checks: [{ ok: true }] },
    { id: 'etcd', outcome: 'failed', tookMs: 60_000, checks: [{ ok: false, what: 'three members', found: '2' }] },
    { id: 'all', outcome: 'not-done', why: 'the step etcd\nfailed', checks: [] },
  ];

  expect(resultText({ outcome: 'failed', steps, cluster: {} }, ['report.md'])).toBe(`
The verification failed: 1 step passed, 1 step failed, 1 step skipped.

STEP    RESULT   TIME   REASON
before  passed   2 s
etcd    FAILED   1 min  expected: three members; found: 2
all     skipped  -      the step etcd failed

Report: report.md`);
});

it("prints only a test rotation's stages, and its blocks with their advice", () => {
  const said = [];
  const relay = createRelay({ say: (line) => said.push(line) });
  const shown = ['stage Issuing', '  blocked, NodeNotReady: w1', '    Check w1.'];

  for (const text of [...shown, '  rebooting cp1', '    scanning etcd']) relay(`12:00:00Z ${text}`);

  expect(said).toEqual(shown.map((text) => `  12:00:00Z ${text}`));
});
