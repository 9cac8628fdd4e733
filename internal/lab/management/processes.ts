import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { LabError } from '../lab-error.ts';

/** Makes Node.js exit when its standard input closes. The lab holds that pipe, so even a killed lab leaves no child. */
const END_WITH_PARENT = "--import=data:text/javascript,process.stdin.on('end',()=>process.exit(1)).resume().unref()";

/** The pause before a restart doubles from the first value to the second, as in a crash loop. */
const BACKOFF_MS = { first: 500, longest: 30_000 };

/** A process that is started again whenever it exits. Disposing of it kills it for good. */
export interface Supervised extends AsyncDisposable {
  pid(): number | undefined;
}

/** Keeps a Node.js program running, and sends its output to the file descriptor `log`. */
export function supervise([node = '', ...args]: readonly string[], log: number): Supervised {
  let child: ChildProcess | undefined;
  let restart: NodeJS.Timeout | undefined;

  function start(pauseMs: number): void {
    child = spawn(node, [END_WITH_PARENT, ...args], { stdio: ['pipe', log, log] });
    // A failed spawn also emits `close`.
    child.on('error', () => undefined);
    child.once('close', () => {
      child = undefined;
      restart = setTimeout(start, pauseMs, Math.min(2 * pauseMs, BACKOFF_MS.longest));
    });
  }

  start(BACKOFF_MS.first);
  return {
    pid: () => child?.pid,
    async [Symbol.asyncDispose]() {
      child?.kill('SIGKILL');
      if (child !== undefined) await once(child, 'close');
      clearTimeout(restart);
    },
  };
}

/** Runs an ichor command to its end. Errors: {@link LabError} `refused`, with what the command printed. */
export function runIchor(
  [node = '', ...first]: readonly string[],
  args: readonly string[],
  signal?: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    execFile(node, [...first, ...args], { signal }, (error, _stdout, stderr) => {
      if (error === null) resolve();
      else
        reject(new LabError('refused', `ichor ${args.slice(0, 2).join(' ')} failed`, stderr.trim() || error.message));
    });
  });
}
