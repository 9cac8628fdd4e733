import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { CliEnvironment } from '../../internal/cli/environment.ts';
import { runCli } from '../../internal/cli/run-cli.ts';
import type { Connections } from '../../internal/engine/index.ts';
import { openEmbeddedStore } from '../../internal/store/index.ts';
import { createSilentLogger } from '../../internal/telemetry/index.ts';
import { bundleFixture } from './bundle.ts';
import { createManualClock } from './manual-clock.ts';

/** A temporary folder for one test. */
export interface TestFolder extends Disposable {
  readonly path: string;
}

/** Creates an empty folder, which is removed on disposal. */
export function aFolder(): TestFolder {
  const path = mkdtempSync(join(tmpdir(), 'ichor-cli-'));
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) };
}

/** A cluster directory with the bundle of the tests and no talosconfig. */
export function aClusterFolder(): TestFolder {
  const folder = aFolder();
  writeFileSync(join(folder.path, 'secrets.yaml'), bundleFixture('secrets-v1.14.txt'), { mode: 0o600 });
  return folder;
}

/** Options for the environment in which a test runs a command. */
export interface CliOptions {
  readonly connections?: Partial<Connections> | undefined;
  /**
   * Answers to yes-or-no prompts, in order. A function can act before it answers. If this is omitted, the command has
   * no terminal.
   */
  readonly answers?: readonly (boolean | (() => Promise<boolean>))[];
  readonly stdin?: string;
  readonly isTerminal?: boolean;
  /** The size of the terminal. By default it has 100 columns and no height. */
  readonly size?: { readonly columns: number; readonly rows: number };
  readonly env?: Readonly<Record<string, string>>;
  readonly directory?: string;
  readonly home?: string;
  /** The time at which the command's clock starts, in milliseconds since the epoch. */
  readonly now?: number;
  readonly interrupted?: AbortSignal;
  /** Opens the file that `--log` names. If this function is omitted, no log is written. */
  readonly openLog?: CliEnvironment['openLog'];
}

/** What a command printed, and how it ended. */
export interface CliRun {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
  readonly questions: readonly string[];
}

/** A CLI environment that captures output. It opens no connections unless the test provides them. */
export function aCliEnvironment(options: CliOptions = {}) {
  const printed = { stdout: '', stderr: '' };
  const questions: string[] = [];
  const answers = [...(options.answers ?? [])];
  const sink = (name: 'stdout' | 'stderr') => ({
    write: (text: string) => {
      printed[name] += text;
    },
    isTerminal: options.isTerminal ?? false,
    columns: 100,
    ...options.size,
  });
  const nowhere = (): never => {
    throw new Error('the test opened a connection that it did not expect');
  };
  // The command's standard input. Like a pipe, it can be read only once.
  const piped = [Buffer.from(options.stdin ?? '')];
  const clock = createManualClock(options.now);
  const environment: CliEnvironment = {
    stdin: () => Readable.from(piped.splice(0)),
    stdout: sink('stdout'),
    stderr: sink('stderr'),
    ask:
      options.answers === undefined
        ? undefined
        : {
            confirm: async (question) => {
              questions.push(question);
              const answer = answers.shift() ?? false;
              return typeof answer === 'function' ? answer() : answer;
            },
            secret: async () => '',
          },
    env: options.env ?? {},
    workingDirectory: options.directory ?? '/nowhere',
    homeDirectory: options.home ?? '/nowhere',
    clock,
    interrupted: options.interrupted ?? new AbortController().signal,
    program: [process.execPath, join(import.meta.dirname, '../../cmd/ichor/main.ts')],
    version: '1.2.3',
    openStore: openEmbeddedStore,
    connections: async () => ({
      talos: nowhere,
      kube: nowhere,
      probeTls: nowhere,
      etcd: nowhere,
      probeHttps: nowhere,
      probeTrustd: nowhere,
      ...options.connections,
    }),
    openLog: options.openLog ?? (async () => createSilentLogger()),
  };
  return { environment, printed, questions, clock };
}

/** Runs one command line in this process. */
export async function runInProcess(argv: readonly string[], options: CliOptions = {}): Promise<CliRun> {
  const { environment, printed, questions } = aCliEnvironment(options);
  const code = await runCli(argv, environment);
  return { code, ...printed, questions };
}
