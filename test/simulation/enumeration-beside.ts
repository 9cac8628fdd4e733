import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { TestProject } from 'vitest/node';
import { startAtLowestPriority } from '../support/lowest-priority.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /** The file that receives the result of the enumeration. */
    readonly enumerationEnd: string;
  }
}

/** How the enumeration ended. */
export interface EnumerationEnd {
  /** The exit code, which is 0 if no check failed. */
  readonly code: number | null;
  /** What `enumerate.ts` printed: a line for each failure, then the numbers. */
  readonly output: string;
}

/** After this many seconds no further plan starts, and the enumeration fails as cut short. */
const WITHIN_S = 7_200;

/**
 * Global setup of the `enumeration` project. It starts the enumeration at the lowest priority when the test run starts,
 * because real clusters leave processors idle while they boot. The last test waits for the result.
 */
export function setup(project: TestProject): () => void {
  const directory = mkdtempSync(join(tmpdir(), 'ichor-enumeration-'));
  const path = join(directory, 'end.json');
  const program = fileURLToPath(new URL('enumerate.ts', import.meta.url));
  const times = ['--seconds', String(WITHIN_S)];
  const child = startAtLowestPriority([process.execPath, program, '--while-open', ...times]);
  let output = '';
  const end = (code: number | null): void => {
    if (!existsSync(directory)) return;
    const text = JSON.stringify({ code, output } satisfies EnumerationEnd);
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
  };
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  child.on('error', (error) => {
    output += error.message;
    end(null);
  });
  child.on('close', end);
  project.provide('enumerationEnd', path);
  return () => {
    // Closing standard input ends the enumeration. Its shards then exit, because their standard input closes too.
    child.stdin?.destroy();
    rmSync(directory, { recursive: true, force: true });
  };
}
