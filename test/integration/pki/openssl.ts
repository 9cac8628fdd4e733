import { spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { output, type RunResult, run } from '../../support/run.ts';

/** Defines a suite that needs the system's openssl. Without openssl, the suite fails in CI and is skipped elsewhere. */
export function describeWithOpenssl(name: string, suite: () => void): void {
  const found = spawnSync('openssl', ['version']).status === 0;
  if (found) {
    describe(name, suite);
  } else if (process.env.CI === 'true') {
    describe(name, () => {
      it('has its prerequisites installed', () => {
        throw new Error('openssl is not installed; install the package openssl');
      });
    });
  } else {
    describe.skipIf(true)(`${name} [skipped: openssl is not installed; install the package openssl]`, suite);
  }
}

/** Runs openssl, which must succeed, and returns its output. */
export function openssl(...args: string[]): Promise<string> {
  return output('openssl', args, { timeoutMs: 60_000 });
}

/** Runs openssl and returns its result, even if it fails. */
export function tryOpenssl(...args: string[]): Promise<RunResult> {
  return run('openssl', args, { timeoutMs: 60_000 });
}

/** Writes files to a temporary folder, for programs that read only files. Only their owner can read the keys. */
export async function withFiles<T>(
  files: Readonly<Record<string, string | Uint8Array>>,
  use: (path: (name: string) => string) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'ichor-pki-'));
  try {
    const path = (name: string) => join(directory, name);
    for (const [name, content] of Object.entries(files)) await writeFile(path(name), content, { mode: 0o600 });
    return await use(path);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
