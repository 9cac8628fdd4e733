import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { runDemo } from '../../internal/demo/demo.ts';
import { demoSummary } from '../../internal/demo/summary.ts';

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
    const output = [...lines, '', demoSummary(result)].join('\n');
    // npm adds four lines of its own.
    assert.ok(output.split('\n').length <= 66, output);
    assert.deepEqual(output.match(/\w+(?= rebooted)/g)?.sort(), ['cp1', 'cp1', 'cp2', 'cp2', 'cp3', 'cp3']);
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
    assert.equal(output.match(/^ {2}✓ .* on cp1, cp2, cp3/gm)?.length, 9);
    assert.deepEqual(
      output.match(/(?<=^\S+ stage )\w+/gm)?.filter((stage) => stage !== 'Pending'),
      ['Accepting', 'AwaitingCredentials', 'Issuing', 'Rewriting', 'Dropping', 'Finalizing', 'Done'],
    );
  });
});
