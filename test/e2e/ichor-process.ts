import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AuditEntry } from '../../internal/engine/index.ts';
import { builtIchor } from '../support/built-ichor.ts';
import { atExit } from '../support/leaving.ts';
import { withoutNotices } from '../support/notices.ts';
import { findKeyBytes, keysIn, writtenIn } from './key-scan.ts';

/** The `ichor` program as it is shipped, built from the current sources, so that the tests run what users run. */
const BUILT = await builtIchor();

const SILENCE_MS = 150_000;

/** Where the built `ichor` is, for programs that start it by themselves. */
export async function buildIchor(): Promise<string> {
  return BUILT;
}

/** One `ichor` in a process of its own, as people run it. */
export interface IchorProcess {
  readonly child: ChildProcess;
  /**
   * Resolves with the exit code, which is 137 after SIGKILL. Rejects if the output, or a file written for people to
   * read, contains bytes of a private key that was in the directory at the start or at the end.
   */
  readonly ended: Promise<number>;
  /** Standard output and standard error so far, without the notices of slow work. */
  output(): string;
  kill9(): void;
}

/**
 * The home directory of an `ichor` process, which is the cluster directory, and the program to run (by default the
 * built one).
 */
export interface IchorOptions {
  readonly home: string;
  readonly program?: string | undefined;
  /** The path of the network namespace to run it in. */
  readonly network?: string | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Whether to copy its output to this process's stderr. */
  readonly echo?: boolean;
}

/** Starts `ichor` with these arguments; nothing of the caller's terminal or home is used. */
export function startIchor(args: readonly string[], options: IchorOptions): IchorProcess {
  const before = keysIn(options.home);
  const enter = options.network === undefined ? [] : [`--net=${options.network}`, process.execPath];
  const child = spawn(enter.length > 0 ? 'nsenter' : process.execPath, [...enter, options.program ?? BUILT, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { PATH: process.env.PATH, HOME: options.home, NO_COLOR: '1', ...options.env },
  });
  const atEnd = atExit(() => child.kill('SIGKILL'));
  let text = '';
  // A blocked rotation never exits, and the test would time out without a word about the cause.
  const silence = setTimeout(() => {
    const lastLines = text.trimEnd().split('\n').slice(-8).join('\n');
    process.stderr.write(`ichor ${args.join(' ')} has been silent for ${SILENCE_MS / 1_000} s after:\n${lastLines}\n`);
  }, SILENCE_MS).unref();
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      text += chunk.toString();
      if (options.echo) process.stderr.write(chunk);
      if (withoutNotices(chunk.toString()) !== '') silence.refresh();
    });
  const ended = new Promise<number>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code, signal) => {
      atEnd[Symbol.dispose]();
      clearTimeout(silence);
      const found = findKeyBytes({ output: text, ...writtenIn(options.home) }, [...before, ...keysIn(options.home)]);
      if (found.length > 0) reject(new Error(`ichor ${args.join(' ')}: ${found.join('; ')}`));
      else resolve(code ?? (signal === 'SIGKILL' ? 137 : 143));
    });
  });
  return { child, ended, output: () => withoutNotices(text), kill9: () => child.kill('SIGKILL') };
}

/** The audit trail of a cluster directory; a last line that was torn by a kill is left out. */
export function readAudit(directory: string): AuditEntry[] {
  const path = join(directory, 'audit.jsonl');
  if (!existsSync(path)) return [];
  const lines = readFileSync(path, 'utf8').split('\n');
  return lines.flatMap((line) => {
    try {
      return [JSON.parse(line) as AuditEntry];
    } catch {
      return [];
    }
  });
}

/** Waits until a matching audit entry appears after the first `seen` entries, or until the process exits. */
export async function untilAudit(
  directory: string,
  ichor: IchorProcess,
  seen: number,
  fits: (entry: AuditEntry) => boolean,
): Promise<AuditEntry | undefined> {
  const path = join(directory, 'audit.jsonl');
  let over = false;
  const end = (): void => {
    over = true;
  };
  ichor.ended.then(end, end);
  for (let size = -1; ;) {
    const ended = over;
    const now = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    // This loop runs 200 times a second, so it reads the file only when it has grown.
    if (now !== size) {
      size = now;
      const found = readAudit(directory).slice(seen).find(fits);
      if (found !== undefined) return found;
    }
    if (ended) return undefined;
    await sleep(5);
  }
}
