import { spawn } from 'node:child_process';
import { mkdtempDisposable, open, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LabError } from './lab-error.ts';
import type { LabStatus } from './status.ts';

/** The message that a background lab sends when it is ready. */
export interface Launched {
  readonly status: LabStatus;
  /** Whether the leftover files of an earlier lab were removed. */
  readonly cleaned: boolean;
}

/** Ends only a start that hangs. A start of a few seconds can take over a minute on an overloaded host. */
const READY_MS = 300_000;

/**
 * Starts a lab in a detached process, and resolves when it is ready. If the process exits first, its standard error
 * becomes the error message.
 */
export async function launchLab(options: {
  /** The command that starts ichor. */
  readonly program: readonly string[];
  readonly args: readonly string[];
  readonly directory: string;
}): Promise<Launched> {
  const [command = '', ...first] = options.program;
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ichor-lab-'));
  const said = join(folder.path, 'said');
  await using log = await open(said, 'w', 0o600);
  const child = spawn(command, [...first, ...options.args], {
    detached: true,
    stdio: ['ignore', 'ignore', log.fd, 'ipc'],
  });
  const ready = Promise.withResolvers<Launched>();
  const timer = setTimeout(() => ready.reject(late(options.directory)), READY_MS);
  child.once('message', (message) => ready.resolve(message as Launched));
  child.once('error', ready.reject);
  child.once('exit', (code) => {
    const text = readFile(said, 'utf8').catch(() => '');
    void text.then((whole) => ready.reject(failed(code, whole)));
  });
  try {
    const launched = await ready.promise;
    child.removeAllListeners('exit');
    child.disconnect();
    child.unref();
    return launched;
  } catch (error) {
    child.kill();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

function late(directory: string): LabError {
  return new LabError('refused', `the lab in ${directory} was not ready within ${READY_MS / 1000} s`);
}

/** The error kinds that ichor's exit codes correspond to. */
const KINDS: Readonly<Record<number, LabError['kind']>> = { 2: 'usage', 6: 'directory' };

function failed(code: number | null, said: string): LabError {
  const [message = '', ...advice] = said.trim().split('\n');
  return new LabError(
    KINDS[code ?? 0] ?? 'refused',
    message.replace(/^error: /, '') || `the lab's process ended with ${code ?? 'a signal'}`,
    advice.length === 0 ? undefined : advice.join('\n'),
  );
}
