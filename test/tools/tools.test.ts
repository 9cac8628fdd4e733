import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ensureTools, toolPath } from './tools.ts';

describe('the programs that tests build, such as etcd,', () => {
  let ready: string;

  beforeEach(() => {
    ready = mkdtempSync(join(tmpdir(), 'ichor-ready-'));
    vi.stubEnv('ICHOR_CACHE', join(ready, 'cache'));
    vi.stubEnv('ICHOR_TOOLS', '');
    vi.stubEnv('ICHOR_KUBERNETES', '');
    vi.stubEnv('KUBEBUILDER_ASSETS', '');
  });

  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(ready, { recursive: true, force: true });
  });

  function readyMade(name: string): string {
    const path = join(ready, name);
    writeFileSync(path, '#!/bin/sh\n');
    chmodSync(path, 0o755);
    return path;
  }

  /** Why a program is unavailable to a process with nothing on its PATH. */
  function reasonWithoutPrograms(name: string): string {
    const script = `import { unavailableTools } from '${join(import.meta.dirname, 'tools.ts')}';
      process.stdout.write(unavailableTools(['${name}'])[0].reason);`;
    const env = { ...process.env, PATH: '/nonexistent' };
    return execFileSync(process.execPath, ['--input-type=module-typescript', '-e', script], { env }).toString();
  }

  it('make toolPath throw with the build command if they are not built yet', () => {
    expect(() => toolPath('etcd')).toThrow('etcd is not built yet; run npm run tools -- etcd');
  });

  it.each(['ICHOR_TOOLS', 'KUBEBUILDER_ASSETS'])('are not built if the directory in %s has them', async (variable) => {
    const etcd = readyMade('etcd');
    vi.stubEnv(variable, ready);
    const said: string[] = [];

    await ensureTools(['etcd'], (line) => said.push(line));

    expect(said).toEqual([]);
    expect(toolPath('etcd')).toBe(etcd);
  });

  it('are built only if they are requested by name', async () => {
    await ensureTools(['rig-pause'], () => undefined);

    expect(toolPath('rig-pause')).toMatch(/cache\/tools\/rig-pause\/[0-9a-f]{16}\/rig-pause$/);
    expect(readdirSync(join(ready, 'cache/tools'))).toEqual(['rig-pause']);
  });

  it('say what to install when Go or micromamba is missing', () => {
    expect(reasonWithoutPrograms('etcd')).toMatch(/^install Go to build it/);
    expect(reasonWithoutPrograms('kubectl')).toMatch(/^install micromamba .* or set ICHOR_KUBERNETES=source/);
  });

  it('need Go for Kubernetes when ICHOR_KUBERNETES is source', () => {
    vi.stubEnv('ICHOR_KUBERNETES', 'source');

    expect(reasonWithoutPrograms('kubectl')).toMatch(/^install Go to build it \(see test\/tools\/kubernetes/);
  });

  it('refuse an unknown value of ICHOR_KUBERNETES', () => {
    vi.stubEnv('ICHOR_KUBERNETES', 'newest');

    expect(() => toolPath('kubectl')).toThrow('ICHOR_KUBERNETES must be "package" or "source", not "newest"');
  });

  it("fail with Go's error when the build fails", async () => {
    // With no proxy and an empty module cache, nothing can be fetched.
    vi.stubEnv('GOPROXY', 'off');
    vi.stubEnv('GOMODCACHE', join(ready, 'modules'));

    await expect(ensureTools(['bridge'], () => undefined)).rejects.toThrow(/^go mod download .*GOPROXY=off/s);
  });
});
