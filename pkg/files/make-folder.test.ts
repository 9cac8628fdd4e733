import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { describeReal } from '../../test/support/real.ts';
import { makeFolder } from './index.ts';

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'ichor-files-'));
});
afterEach(() => rmSync(root, { recursive: true }));

describe('making a folder', () => {
  it('also creates missing parents, with mode 0700', async () => {
    await makeFolder(join(root, 'a', 'b'));

    expect(statSync(join(root, 'a')).mode & 0o777).toBe(0o700);
    expect(statSync(join(root, 'a', 'b')).mode & 0o777).toBe(0o700);
  });

  it('succeeds if the folder exists or is being created concurrently', async () => {
    const folder = join(root, 'a', 'b');

    await Promise.all([makeFolder(folder), makeFolder(folder)]);
    await makeFolder(folder);

    expect(statSync(folder).isDirectory()).toBe(true);
  });

  it('fails if the path or one of its parents is a file', async () => {
    writeFileSync(join(root, 'file'), '');

    await expect(makeFolder(join(root, 'file'))).rejects.toMatchObject({ code: 'EEXIST' });
    await expect(makeFolder(join(root, 'file', 'a'))).rejects.toMatchObject({ code: 'ENOTDIR' });
  });

  describeReal('on a host with /proc', { proc: true }, () => {
    it('fails instead of hanging under /proc', async () => {
      await expect(makeFolder('/proc/ichor/a')).rejects.toMatchObject({ code: 'ENOENT' });
    });
  });
});
