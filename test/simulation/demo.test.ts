import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { runDemo } from '../../internal/lab/demo/demo.ts';
import { demoSummary } from '../../internal/lab/demo/summary.ts';

describe('the demo', () => {
  it('replaces all nine secrets of a lab under traffic without a failed request', async () => {
    const result = await runDemo({
      program: [process.execPath, 'cmd/ichor/main.ts'],
      controlPlanes: 3,
      workers: 1,
      bootSeconds: 0.5,
      settle: '1s',
      stdio: 'ignore',
      say: () => undefined,
    });

    assert.ok(result.isWhole, demoSummary(result));
    assert.deepEqual(
      result.reboots.map(({ machine, times }) => `${machine} ${times}`),
      ['cp1 2', 'cp2 2', 'cp3 2', 'w1 0'],
    );
    assert.equal(result.proofs.length, 13 + 10 + 7);
    assert.deepEqual(
      result.stages.map(({ stage }) => stage).filter((stage) => stage !== 'Pending'),
      ['Accepting', 'AwaitingCredentials', 'Issuing', 'Rewriting', 'Dropping', 'Finalizing', 'Done'],
    );
  });
});
