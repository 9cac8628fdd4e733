import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { aTalosCa } from '../../builders/talos-server.ts';
import { aTalosconfig } from '../../builders/talosconfig.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { folderOf, type PrivateFolder } from '../../support/folder.ts';
import { type RunResult, run } from '../../support/run.ts';

/** The program to run, and the home directory that its process gets. */
interface Home {
  readonly program: string;
  readonly home: string;
}

/** Runs `ichor` as a shell would, without a terminal. */
function ichor({ program, home }: Home, args: readonly string[]): Promise<RunResult> {
  return run(process.execPath, [program, ...args], {
    env: { HOME: home, NO_COLOR: undefined, TERM: undefined },
    timeoutMs: 300_000,
  });
}

describe('ichor in a process of its own, on a cluster served over sockets', () => {
  let folder: PrivateFolder;
  let place: Home;
  let directory: string;

  beforeAll(async () => {
    folder = await folderOf({});
    const home = join(folder.path, 'home');
    await mkdir(home);
    place = { program: await builtIchor(), home };
    directory = join(folder.path, 'lab');
    const up = await ichor(place, [
      'lab',
      'up',
      directory,
      '--control-planes',
      '1',
      '--workers',
      '0',
      '--boot-seconds',
      '1',
    ]);
    expect(up.code, up.stderr).toBe(0);
  }, 120_000);

  afterAll(async () => {
    await ichor(place, ['lab', 'down', directory]);
    await folder[Symbol.asyncDispose]();
  });

  it('merges its credentials into the home directory, beside those of other clusters', async () => {
    const talos = join(place.home, '.talos', 'config');
    await mkdir(join(place.home, '.talos'));
    await writeFile(talos, await aTalosconfig(await aTalosCa(), Date.now(), { name: 'another' }), { mode: 0o600 });

    const merged = await ichor(place, ['cluster', 'credentials', '--merge', '--dir', directory]);

    expect(merged.code, merged.stderr).toBe(0);
    const { contexts } = parseTalosconfig(await readFile(talos, 'utf8'), talos);
    const own = parseTalosconfig(await readFile(join(directory, 'talosconfig'), 'utf8'), 'talosconfig');
    expect(Object.keys(contexts).sort()).toEqual(['another', own.context].sort());
    const kube = join(place.home, '.kube', 'config');
    const kubeconfig = parse(await readFile(kube, 'utf8')) as { clusters: unknown[]; users: unknown[] };
    expect([kubeconfig.clusters.length, kubeconfig.users.length]).toEqual([1, 1]);
    for (const file of [talos, kube]) expect((await stat(file)).mode & 0o777, file).toBe(0o600);
  }, 120_000);

  it('prints plain lines without control characters if there is no terminal', async () => {
    const args = ['cluster', 'rotate-ca', '--ca', 'talos', '--yes', '--follow', '--dir', directory];

    const { code, stdout, stderr } = await ichor(place, args);

    expect(code, stderr).toBe(0);
    expect(`${stdout}${stderr}`).not.toContain('\u001b');
    expect(stdout).toMatch(/^Operation \S+ completed/m);
  }, 300_000);
});
