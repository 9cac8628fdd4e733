import { chmodSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { folderOf } from './folder.ts';
import { output } from './run.ts';
import { buildSettings, hideUserSettings } from './user-settings.ts';

const FOR_BUILDS = { HOME: '/me', XDG_CACHE_HOME: '/cache', https_proxy: 'http://proxy', GIT_CONFIG_GLOBAL: '/git' };
const PERSONAL = { KUBECONFIG: '/kube', TALOSCONFIG: '/talos', SOPS_AGE_KEY: 'key', GIT_INDEX_FILE: '/index' };
const OTHERS = { PATH: '/bin', GOPROXY: 'direct', KUBEBUILDER_ASSETS: '/assets', ICHOR_KUBERNETES: 'source' };

describe("the user's settings", () => {
  it('are hidden from this test run', () => {
    expect(dirname(homedir())).toBe(tmpdir());
    expect(Object.keys(process.env).filter((name) => name in PERSONAL || /_proxy$/i.test(name))).toEqual([]);
  });

  it('are removed, except for the build cache and the options of the tests', () => {
    const env = { ...FOR_BUILDS, ...PERSONAL, ...OTHERS };

    hideUserSettings(env, '/empty');

    expect(env).toEqual({
      ...OTHERS,
      HOME: '/empty',
      GIT_CONFIG_NOSYSTEM: '1',
      ICHOR_CACHE: '/cache/ichor',
      ICHOR_BUILD_SETTINGS: expect.any(String),
    });
  });

  it('return for builds without keys or clusters, even in a test run inside another', () => {
    const env = { ...FOR_BUILDS, ...PERSONAL };

    hideUserSettings(env, '/outer');
    hideUserSettings(env, '/inner');

    expect(buildSettings(env)).toEqual(FOR_BUILDS);
  });

  it.each([
    ['go', buildSettings().HOME ?? ''],
    ['git', homedir()],
  ])('reach only the programs that download or build (%s)', async (program, home) => {
    await using folder = await folderOf({ [program]: '#!/bin/sh\nprintf %s "$HOME"' });
    chmodSync(join(folder.path, program), 0o700);

    expect(await output(program, [], { env: { PATH: folder.path } })).toBe(home);
  });
});
