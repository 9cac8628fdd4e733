import { existsSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { addAbortSignal } from 'node:stream';
import { shellQuote } from '../../pkg/files/index.ts';
import { type ControlReply, type ControlRequest, controlPath } from './control.ts';
import { crashPath, readLabRecord } from './lab-directory.ts';
import { LabError } from './lab-error.ts';
import type { LogLine } from './logs.ts';

/** Sends a request to the lab that runs in a directory. Errors: `not-running`, or the error that the lab returns. */
export async function askLab<T>(directory: string, request: Exclude<ControlRequest, { do: 'logs' }>): Promise<T> {
  for await (const reply of replies(directory, request)) {
    if ('value' in reply) return reply.value as T;
  }
  throw new LabError('not-running', `the lab in ${directory} stopped before it responded`);
}

/**
 * Stops the lab that runs in a directory, and waits until it has removed its files or died. Returns false if `deadline`
 * aborts first. Errors: as {@link askLab}.
 */
export async function stopLab(directory: string, deadline: AbortSignal): Promise<boolean> {
  // A lab closes its connections last, so an idle one shows when it has finished.
  const idle = addAbortSignal(deadline, await open(directory));
  const closed = new Promise((resolve) => idle.resume().once('close', resolve));
  try {
    await askLab(directory, { do: 'down' });
    await closed;
    return !deadline.aborted;
  } finally {
    idle.destroy();
  }
}

/** Yields a lab's log lines. With `follow`, it continues until the lab stops or `signal` aborts. */
export async function* readLogs(
  directory: string,
  request: Omit<Extract<ControlRequest, { do: 'logs' }>, 'do'>,
  signal?: AbortSignal,
): AsyncGenerator<LogLine> {
  for await (const reply of replies(directory, { do: 'logs', ...request }, signal)) {
    if ('line' in reply) yield reply.line;
  }
}

async function* replies(
  directory: string,
  request: ControlRequest,
  signal?: AbortSignal,
): AsyncGenerator<Extract<ControlReply, { ok: true }>> {
  const socket = await open(directory);
  const onAbort = (): void => {
    socket.destroy();
  };
  signal?.addEventListener('abort', onAbort, { once: true });
  try {
    socket.write(`${JSON.stringify(request)}\n`);
    for await (const line of createInterface(socket)) {
      const reply = JSON.parse(line) as ControlReply;
      if (!reply.ok) throw new LabError(reply.error.kind, reply.error.message, reply.error.advice);
      yield reply;
    }
  } finally {
    signal?.removeEventListener('abort', onAbort);
    socket.destroy();
  }
}

async function open(directory: string): Promise<Socket> {
  const found = await readLabRecord(directory);
  if (found === undefined) {
    throw new LabError(
      'not-running',
      `no lab runs in ${directory}`,
      `Start one: ichor lab up ${shellQuote(directory)}`,
    );
  }
  if (!found.isAlive) {
    const why = existsSync(crashPath(directory)) ? `Why: ${crashPath(directory)}. ` : '';
    throw new LabError(
      'not-running',
      `the process of the lab in ${directory} (${found.record.process.pid}) exited without cleaning up`,
      `${why}Delete its files with ichor lab down ${shellQuote(directory)}\nOr start again with ichor lab up ${shellQuote(directory)}`,
    );
  }
  return new Promise((resolve, reject) => {
    const socket = connect(controlPath(directory), () => resolve(socket));
    socket.once('error', (cause: NodeJS.ErrnoException) => {
      const what = `the lab in ${directory} (process ${found.record.process.pid}) does not answer: ${cause.code}`;
      reject(new LabError('not-running', what, 'It may be starting or stopping: try again.', cause));
    });
  });
}
