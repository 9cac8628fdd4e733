import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { runDemo } from '../../internal/lab/demo/demo.ts';
import { demoSummary } from '../../internal/lab/demo/summary.ts';

describe('the demo', () => {
  it('replaces all nine secrets through a controller that is killed once, without a failed request', async () => {
    const lines: string[] = [];
    const result = await runDemo({
      program: [process.execPath, 'cmd/ichor/main.ts'],
      controlPlanes: 3,
      workers: 1,
      bootSeconds: 0.5,
      say: (line) => lines.push(line),
    });

    assert.ok(result.isWhole, demoSummary(result));
    assert.deepEqual(
      result.reboots.map(({ machine, times }) => `${machine} ${times}`),
      ['cp1 2', 'cp2 2', 'cp3 2', 'w1 0'],
    );
    const output = lines.join('\n');
    const story = [
      'kind: TalosOperation',
      'now also holds [^\\n]*\\brotation.yaml',
      'Killed the controller',
      'The new controller holds the Lease',
      'extension-apiserver-authentication was reset',
      'no longer holds [^\\n]*\\brotation.yaml',
      'BundleBackupStale is False',
    ];
    assert.match(output, new RegExp(story.join('.*'), 's'));
    assert.match(output, /Completed the hand-off/);
    assert.equal(new Set(output.match(/cp\d rebooted: boot ID \S+ -> \S+/g)).size, 6);
    assert.doesNotMatch(output, /[A-Za-z0-9+/]{40}/);
    assert.equal(result.proofs.length, 13 + 10 + 7);
    assert.deepEqual(
      result.stages.map(({ stage }) => stage).filter((stage) => stage !== 'Pending'),
      ['Accepting', 'AwaitingCredentials', 'Issuing', 'Rewriting', 'Dropping', 'Finalizing', 'Done'],
    );
  });
});
