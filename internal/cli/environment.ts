import type { Clock } from '../../pkg/clock/index.ts';
import type { Connections } from '../engine/index.ts';
import type { EmbeddedStore, EmbeddedStoreOptions } from '../store/index.ts';
import type { Logger } from '../telemetry/index.ts';

/** Where text goes. */
export interface TextSink {
  write(text: string): void;
  /** Whether the output is a terminal that supports cursor movement. */
  readonly isTerminal: boolean;
  /** The width of the terminal, or 80 if there is no terminal. */
  readonly columns: number;
  /** Height of the terminal; absent where there is none. */
  readonly rows?: number | undefined;
}

/** Prompts the user on the terminal. It exists only if there is a terminal, so a prompt can always be answered. */
export interface Ask {
  /** Asks a yes-or-no question. Any answer other than yes counts as no. */
  confirm(question: string): Promise<boolean>;
  /** Asks for text without echoing it. */
  secret(question: string): Promise<string>;
}

/** All the I/O that commands use: real streams and sockets in production, and substitutes in tests. */
export interface CliEnvironment {
  /** Opens standard input. */
  stdin(): AsyncIterable<Uint8Array>;
  readonly stdout: TextSink;
  readonly stderr: TextSink;
  readonly ask: Ask | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly workingDirectory: string;
  readonly homeDirectory: string;
  readonly clock: Clock;
  /** Calls back after this much real time, unless disposed. Without it, slow work is not announced. */
  readonly after?: (ms: number, callback: () => void) => Disposable;
  /** Aborts when the user presses Ctrl-C. */
  readonly interrupted: AbortSignal;
  /** The command line that starts this program, without its arguments. */
  readonly program: readonly string[];
  /** Version of ichor. */
  readonly version: string;
  openStore(options: EmbeddedStoreOptions): Promise<EmbeddedStore>;
  connections(): Promise<Connections>;
  /** Opens a logger that appends to this file. The logging library is loaded on demand. */
  openLog(file: string): Promise<Logger>;
}
