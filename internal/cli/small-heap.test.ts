import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { beginWithSmallHeap, type Host } from './small-heap.ts';

/** The arguments with which this command line is re-executed, if it is. */
function begunWith(argv: readonly string[], overrides: Partial<Host> = {}): readonly string[] | undefined {
  let begun: readonly string[] | undefined;
  beginWithSmallHeap({
    argv: [process.execPath, '/ichor.js', ...argv],
    env: {},
    execArgv: [],
    execPath: process.execPath,
    execve: (_file, args) => {
      begun = args;
    },
    ...overrides,
  });
  return begun;
}

describe('beginWithSmallHeap, which re-executes long-running commands with a small Node.js heap', () => {
  it('adds the V8 heap flags to `ichor cluster rotate-ca` and keeps its arguments', () => {
    assert.deepEqual(begunWith(['cluster', 'rotate-ca', '--all'], { execArgv: ['--no-warnings'] }), [
      process.execPath,
      '--max-semi-space-size=4',
      '--initial-old-space-size=16',
      '--heap-growing-percent=25',
      '--expose-gc',
      '--no-warnings',
      '/ichor.js',
      'cluster',
      'rotate-ca',
      '--all',
    ]);
  });

  it.each(['cluster rotate', 'cluster clients', 'config apply'])('re-executes `ichor %s`', (command) => {
    assert.ok(begunWith(command.split(' '))?.includes('--max-semi-space-size=4'));
  });

  it('does not re-execute a process that was already re-executed', () => {
    assert.equal(begunWith(['cluster', 'rotate-ca'], { execArgv: ['--max-semi-space-size=4'] }), undefined);
  });

  it('does not re-execute if NODE_OPTIONS sets a heap size', () => {
    const env = { NODE_OPTIONS: '--max-semi-space-size=32' };

    assert.equal(begunWith(['cluster', 'rotate-ca'], { env }), undefined);
  });

  it('does not re-execute short commands', () => {
    assert.equal(begunWith(['cluster', 'status']), undefined);
    assert.equal(begunWith(['version']), undefined);
  });

  it('continues if the process cannot be replaced or the Node.js binary is gone', () => {
    assert.doesNotThrow(() =>
      beginWithSmallHeap({ argv: ['', '', 'cluster', 'rotate-ca'], env: {}, execArgv: [], execPath: process.execPath }),
    );
    assert.equal(begunWith(['cluster', 'rotate-ca'], { execPath: '/gone/node' }), undefined);
  });
});
