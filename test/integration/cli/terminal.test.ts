import { mkdtempDisposable } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { HAS_PSEUDO_TERMINAL, onPseudoTerminal } from '../../support/pseudo-terminal.ts';

const LAB = { controlPlanes: 1, workers: 1, bootSeconds: 1, talosVersion: '1.14.1' };
const TIMES = /^rotate-\S+.* so far, about .* left$/;

describe.skipIf(!HAS_PSEUDO_TERMINAL).each([80, 120])('a terminal of %i columns', { timeout: 900_000 }, (columns) => {
  async function aLab(stack) {
    // Keep the home path to an ordinary length, because it appears in every command that Ichor prints.
    const home = stack.use(await mkdtempDisposable('/tmp/ichor-')).path;
    const directory = join(home, 'lab');
    const lab = stack.use(await startLab({ ...LAB, directory }));
    const program = [process.execPath, await builtIchor()];
    const ichor = (line) =>
      stack.use(onPseudoTerminal([...program, ...line.split(' '), '--dir', directory], { columns, home }));
    return { lab, ichor };
  }

  it('shows a leak response from its prompts to a summary that ends with the next steps', async () => {
    await using stack = new AsyncDisposableStack();
    const { ichor } = await aLab(stack);

    const rotation = ichor('cluster rotate --all --compromised --settle 1s');
    await rotation.shows(/\[y\/N]$/);
    rotation.type('y\r');
    await rotation.shows(/: Back up etcd first\?[\s\S]*\[Y\/n]$/);
    rotation.type('n\r');
    const { rows: running } = await rotation.shows(/● Accepting.*Finalizing\n\n.*\ncp1 /);
    rotation.type('\r\r\r');
    await rotation.shows(/Complete the hand-off[\s\S]*\[y\/N]$/);
    rotation.type('y\r');

    expect(await rotation.exitCode).toBe(0);
    const { rows, splitRows } = rotation.screen();
    expect(running.filter((row) => TIMES.test(row))).toHaveLength(1);
    // The progress display remains above the hand-off. The summary replaces the second one.
    expect(rows.filter((row) => TIMES.test(row))).toHaveLength(1);
    expect(rows.join('\n').match(/\[y\/N].*/gi)).toEqual(['[y/N] y', '[Y/n] n', '[y/N] y']);
    expect(splitRows).toEqual([]);
    const summary = rows.slice(rows.indexOf('All nine secrets were replaced.'));
    expect(summary.length, summary.join('\n')).toBeLessThanOrEqual(24);
    expect(summary.join('\n')).toMatch(/report\.html[\s\S]*Only you can change:[\s\S]*Next steps:/);

    for (const line of ['cluster status', 'operation list']) {
      const table = ichor(line);
      expect([await table.exitCode, table.screen().splitRows]).toEqual([0, []]);
      expect(table.screen().rows.filter((row) => row.startsWith('    '))).toEqual([]);
    }
  });

  it('shows what to do next as the last output of a refused rotation', async () => {
    await using stack = new AsyncDisposableStack();
    const { lab, ichor } = await aLab(stack);
    lab.break('power-loss', 'w1');

    const rotation = ichor('cluster rotate --only talos --yes');

    expect(await rotation.exitCode, rotation.screen().rows.join('\n')).toBe(4);
    expect(rotation.screen().rows.join('\n')).toMatch(/error: [\s\S]*--exclude-node w1/);
    expect(rotation.screen().splitRows).toEqual([]);
  });
});
