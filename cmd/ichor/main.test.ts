import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

/** Runs `ichor version` on a Node.js that reports the given version and platform. */
function ichorOn(version: string, platform: string = process.platform) {
  const pretend = `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '${version}' } }); Object.defineProperty(process, 'platform', { value: '${platform}' })`;
  return versionAfter(pretend);
}

function versionAfter(pretend: string) {
  const args = ['--import', `data:text/javascript,${pretend}`, join(import.meta.dirname, 'main.ts'), 'version'];
  return spawnSync(process.execPath, args, { encoding: 'utf8' });
}

describe('starting the `ichor` command', () => {
  it('exits on a Node.js that is too old, and prints the required version', () => {
    const { status, stdout, stderr } = ichorOn('24.24.0');

    expect([status, stdout]).toEqual([2, '']);
    expect(stderr).toBe(
      `error: ichor needs Node 26; this is 24.24.0 (${process.execPath})\nRun the ichor command (bin/ichor in a checkout), which brings its own Node.js, or upgrade Node.js.\n`,
    );
  });

  it('exits on Windows, and tells the user to use WSL', () => {
    const { status, stdout, stderr } = ichorOn('26.0.0', 'win32');

    expect([status, stdout]).toEqual([2, '']);
    expect(stderr).toContain('Install it in WSL');
  });

  it('succeeds for a user who has no home directory', () => {
    const { status, stderr } = versionAfter(
      "import os from 'node:os'; import module from 'node:module'; os.homedir = () => { throw new Error('ENOENT') }; module.syncBuiltinESMExports()",
    );

    expect([status, stderr]).toEqual([0, '']);
  });

  it.each(['26.0.0', '28.1.0'])('succeeds on a supported Node.js version (%s)', (version) => {
    const { status, stdout } = ichorOn(version);

    expect(status).toBe(0);
    expect(stdout).toMatch(/^ichor \d/);
  });
});
