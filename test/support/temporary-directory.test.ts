import { existsSync, readdirSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { folderOf } from './folder.ts';
import { ownerNow } from './lock.ts';
import { makeTemporaryDirectory, temporaryParent } from './temporary-directory.ts';

describe('the temporary directory of a test run', () => {
  it('is the system temporary directory for the tests', () => {
    expect(basename(tmpdir())).toMatch(/^ichor-tests-/);
  });

  it("is in the user's own, unless that leaves no room for the path of a socket", async () => {
    await using long = await folderOf({});

    expect(temporaryParent(0, '/usr')).toBe('/usr');
    expect(temporaryParent(0, long.path)).toBe(realpathSync('/tmp'));
  });

  it('is removed with any leftover files, whose names are reported', async () => {
    await using parent = await folderOf({});
    const directory = makeTemporaryDirectory(parent.path);
    writeFileSync(join(directory.path, 'forgotten'), '');

    expect(statSync(directory.path).mode & 0o777).toBe(0o700);
    expect(directory.remove()).toEqual(['forgotten']);
    expect(existsSync(directory.path)).toBe(false);
  });

  it('is removed by the next run if its own run was killed, but not while its own run is alive', async () => {
    await using parent = await folderOf({});
    const killed = makeTemporaryDirectory(parent.path);
    const running = makeTemporaryDirectory(parent.path);
    const ended = { ...ownerNow('running the tests'), started: 'never' };
    writeFileSync(join(killed.path, 'owner.json'), JSON.stringify(ended));

    const next = makeTemporaryDirectory(parent.path);

    expect(readdirSync(parent.path).sort()).toEqual([basename(running.path), basename(next.path)].sort());
  });

  it('is kept if its run has no /proc to identify itself by', async () => {
    await using parent = await folderOf({});
    const running = makeTemporaryDirectory(parent.path);
    const owner = { ...ownerNow('running the tests'), boot: 'unknown', namespace: 'unknown', started: 'running' };
    writeFileSync(join(running.path, 'owner.json'), JSON.stringify(owner));

    makeTemporaryDirectory(parent.path);

    expect(existsSync(running.path)).toBe(true);
  });
});
