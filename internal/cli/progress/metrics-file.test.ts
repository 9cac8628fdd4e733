import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { aFolder } from '../../../test/builders/cli.ts';
import { openMetricsFile } from './metrics-file.ts';

describe('the file that --metrics-file writes', () => {
  it('holds the latest metrics, is readable by all users and leaves no temporary file', async () => {
    using folder = aFolder();
    const path = join(folder.path, 'ichor.prom');
    const file = await openMetricsFile(path, () => undefined);
    await file.write('a 1\n');
    await file.write('a 2\n');

    expect(readFileSync(path, 'utf8')).toBe('a 2\n');
    expect(statSync(path).mode & 0o444).toBe(0o444);
    expect(readdirSync(folder.path)).toEqual(['ichor.prom']);
  });

  it('is refused up front if it cannot be written', async () => {
    using folder = aFolder();
    const path = join(folder.path, 'no', 'ichor.prom');

    await expect(openMetricsFile(path, () => undefined)).rejects.toMatchObject({
      exit: 'usage',
      message: expect.stringContaining(`--metrics-file: ${path} cannot be written: ENOENT`),
    });
  });

  it.each(['cluster:\n  id: abc\n', 'replicas: 3\n', '# my notes\n', 'a 1\nAGE-SECRET-KEY-1X\n', '{"a": 1}'])(
    'never replaces a file with %j, even one that appears later',
    async (content) => {
      using folder = aFolder();
      const path = join(folder.path, 'precious');
      const file = await openMetricsFile(path, () => undefined);
      writeFileSync(path, content);

      await file.write('a 1\n');
      await expect(openMetricsFile(path, () => undefined)).rejects.toMatchObject({ exit: 'refused' });

      expect(readFileSync(path, 'utf8')).toBe(content);
    },
  );

  it.each(['', '# HELP a_b What: it is.\n# TYPE a_b gauge\na_b{c="d e",f="\\""} 1.5e+21\na:b NaN\r\nc -1 17\n'])(
    'replaces the metrics %j',
    async (content) => {
      using folder = aFolder();
      const path = join(folder.path, 'ichor.prom');
      writeFileSync(path, content);

      await (await openMetricsFile(path, () => undefined)).write('a 1\n');

      expect(readFileSync(path, 'utf8')).toBe('a 1\n');
    },
  );

  it('warns once each time its directory disappears', async () => {
    using folder = aFolder();
    const inner = join(folder.path, 'metrics');
    mkdirSync(inner);
    const said: string[] = [];
    const file = await openMetricsFile(join(inner, 'ichor.prom'), (line) => said.push(line));

    rmSync(inner, { recursive: true });
    await file.write('a 1\n');
    await file.write('a 2\n');
    expect(said).toEqual([expect.stringMatching(/^the metrics in \S+ichor\.prom are out of date: ENOENT/)]);
    mkdirSync(inner);
    await file.write('a 3\n');
    rmSync(inner, { recursive: true });
    await file.write('a 4\n');
    expect(said).toHaveLength(2);
  });
});
