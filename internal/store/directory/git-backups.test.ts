import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { folderOf } from '../../../test/support/folder.ts';
import { guardBackups } from './git-backups.ts';

afterEach(() => vi.unstubAllEnvs());

async function runsFor(count: number): Promise<number> {
  await using folder = await folderOf({});
  execFileSync('git', ['init', '-q'], { cwd: folder.path });
  mkdirSync(join(folder.path, 'backups'));
  for (let index = 0; index < count; index += 1)
    writeFileSync(join(folder.path, 'backups', `etcd-20260101-000000-${100_000 + index}.db.age`), '');
  const trace = join(folder.path, 'trace');
  vi.stubEnv('GIT_TRACE', trace);

  expect(await guardBackups(folder.path, [])).toEqual({ tracked: [], unignored: [], unknown: [] });
  vi.unstubAllEnvs();
  return readFileSync(trace, 'utf8').split('built-in: git').length - 1;
}

it('runs git no more often for many backups than for one', async () => {
  const few = await runsFor(1);

  expect(few).toBeGreaterThan(0);
  expect(await runsFor(20)).toBe(few);
});
