import { isatty } from 'node:tty';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { homeDirectory } from '../../pkg/files/index.ts';
import type { CliEnvironment, TextSink } from './environment.ts';
import { exitCode } from './exit-codes.ts';
import { handleSignals } from './signals.ts';
import { muteEcho } from './terminal-echo.ts';

/** Ichor's version. The build defines it, so it is undefined when running from source. */
declare const ICHOR_VERSION: string | undefined;

/** The environment of this process: its streams, its terminal, real sockets and real directories. */
export function createProcessEnvironment(): CliEnvironment {
  const leaving = new AbortController();
  // Only interruptible commands install a signal handler. For the others, Ctrl-C keeps its default behaviour.
  let isListening = false;
  const listen = (): AbortController => {
    if (!isListening) handleSignals(leaving, hasTerminal);
    isListening = true;
    return leaving;
  };
  // Check the file descriptors, because accessing process.stdin would open it for every command.
  const onTerminal = isatty(0) && isatty(2);
  const hasTerminal = [0, 1, 2].some(isatty);
  const stderr = sinkOf(process.stderr, 'standard error');
  return {
    stdin: () => process.stdin,
    stdout: sinkOf(process.stdout, 'standard output'),
    stderr,
    ask: onTerminal
      ? {
          confirm: async (question, signal, isRecommended) =>
            (await import('./terminal-ask.ts')).confirmOnTerminal(
              { question, isRecommended },
              stderr,
              listen(),
              signal,
            ),
          secret: async (question, signal) =>
            (await import('./terminal-ask.ts')).secret(question, stderr, listen(), signal),
        }
      : undefined,
    env: process.env,
    workingDirectory: process.cwd(),
    homeDirectory: homeDirectory(),
    clock: createSystemClock(),
    after: (ms, callback) => setTimeout(callback, ms).unref(),
    get interrupted() {
      return listen().signal;
    },
    program: [process.execPath, ...process.execArgv, process.argv[1] ?? ''],
    version: typeof ICHOR_VERSION === 'string' ? ICHOR_VERSION : '0.17.0',
    openStore: async (options) => (await import('../store/index.ts')).openEmbeddedStore(options),
    connections: async () => (await import('../engine/index.ts')).createConnections(),
    openLog: async (file) => (await import('../telemetry/index.ts')).openPinoLogger(file),
  };
}

function sinkOf(stream: NodeJS.WriteStream & { readonly fd: number }, name: string): TextSink {
  let isLost = false;
  stream.on('error', (error: NodeJS.ErrnoException) => {
    // A closed pipe, as in `ichor … | head`, is not an error.
    if (error.code === 'EPIPE' || isLost) return;
    isLost = true;
    // The output cannot be written, as on a full disk. The command continues, but must not exit with success.
    process.stderr.write(`error: ${name} cannot be written: ${error.code ?? error.message}\n`);
    process.on('exit', (code) => {
      if (code === exitCode('ok')) process.exitCode = exitCode('directory');
    });
  });
  return {
    write: (text) => {
      stream.write(text);
    },
    muteEcho: () => muteEcho(stream.fd),
    get isTerminal() {
      return stream.isTTY === true && process.env.TERM !== 'dumb';
    },
    get columns() {
      return stream.columns || 80;
    },
    get rows() {
      return stream.rows;
    },
  };
}
