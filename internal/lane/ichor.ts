import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

/** The exit code and full output of an `ichor` process. */
export interface IchorEnd {
  readonly code: number;
  readonly output: string;
  /** Standard output alone, without the notices of a slow command. */
  readonly stdout: string;
}

/** A running `ichor` process. */
export interface IchorRun {
  /** Resolves with the exit code; 137 after a kill. */
  readonly ended: Promise<IchorEnd>;
  /** Whether it has ended. */
  isOver(): boolean;
  /** What it has printed so far. */
  output(): string;
  /** Sends SIGKILL, so the process cannot clean up. */
  kill(): void;
}

/** The program under test, which runs in its own process as it does for users. */
export interface Ichor {
  /** Starts `ichor ARGS` on the cluster under test. */
  start(args: readonly string[]): IchorRun;
  /** Runs `ichor ARGS` and waits for it to exit. */
  run(args: readonly string[]): Promise<IchorEnd>;
}

/** What the program is started with. */
export interface IchorOptions {
  /** The program and its leading arguments: `['ichor']`, or Node.js and the entry file. */
  readonly command: readonly [string, ...string[]];
  /** The arguments that select the cluster, such as `--dir DIRECTORY`. */
  readonly selection: readonly string[];
  /** Stops the running processes, and refuses to start another. */
  readonly interrupted?: AbortSignal | undefined;
  /** Receives each progress line of a rotation. */
  readonly onProgress?: (line: string) => void;
}

/** Progress lines start with the time of day. */
const PROGRESS = /^\d\d:\d\d:\d\dZ /;

/** Whether the output has a progress line, which shows that the process has begun to run or follow a rotation. */
export function hasProgress(output: string): boolean {
  return output.split('\n').some((line) => PROGRESS.test(line));
}

/** Ctrl-C reaches the child too, which gets this long to finish its step. A signal to this process alone does not. */
const STOP_AFTER_MS = 5_000;

/** Starts `ichor` with the environment of this process, without a terminal. */
export function createIchor({ command, selection, interrupted, onProgress }: IchorOptions): Ichor {
  const [program, ...first] = command;
  const start = (args: readonly string[]): IchorRun => {
    interrupted?.throwIfAborted();
    const child = spawn(program, [...first, ...args, ...selection], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, NO_COLOR: '1' },
    });
    let [text, stdout] = ['', ''];
    let isOver = false;
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
        if (stream === child.stdout) stdout += chunk;
      });
    }
    createInterface({ input: child.stdout }).on('line', (line) => PROGRESS.test(line) && onProgress?.(line));
    const stop = (): void => void setTimeout(() => child.kill('SIGTERM'), STOP_AFTER_MS).unref();
    interrupted?.addEventListener('abort', stop, { once: true });
    const ended = new Promise<IchorEnd>((resolve, reject) => {
      child.on('error', (cause) => reject(new Error(`cannot run ${program}: ${cause.message}`, { cause })));
      child.on('close', (code, signal) => {
        isOver = true;
        interrupted?.removeEventListener('abort', stop);
        resolve({ code: code ?? (signal === 'SIGKILL' ? 137 : 143), output: text, stdout });
      });
    });
    return { ended, isOver: () => isOver, output: () => text, kill: () => child.kill('SIGKILL') };
  };
  return { start, run: (args) => start(args).ended };
}

/**
 * The last non-empty line of the output, which is `ichor`'s final message. It may name nodes and files, but never a
 * key.
 */
export function lastLine(output: string): string {
  return output.trimEnd().split('\n').at(-1) ?? '';
}
