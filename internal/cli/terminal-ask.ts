import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { CliError } from './cli-error.ts';
import type { TextSink } from './environment.ts';
import { wrapFor } from './layout/wrap.ts';

/** Asks a yes-or-no question on the terminal. Only `y` and `yes` mean yes. Ctrl-C interrupts the command. */
export async function confirmOnTerminal(
  question: string,
  stderr: TextSink,
  leaving: AbortController,
): Promise<boolean> {
  // Wrap with a placeholder for "yes", so that the typed answer fits on the prompt's last line.
  const prompt = wrapFor(stderr, `${question} [y/N]_yes`).slice(0, -'_yes'.length);
  const answer = await line(`${prompt} `, leaving, process.stderr);
  return /^y(es)?$/i.test(answer.trim());
}

/** Asks for text without echoing it. Ctrl-C interrupts the command. */
export async function secret(question: string, stderr: TextSink, leaving: AbortController): Promise<string> {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  try {
    // Print the prompt only after echo is off. Otherwise text that is pasted immediately would be shown.
    return await line('', leaving, nowhere, () => stderr.write(`${wrapFor(stderr, question)} `));
  } finally {
    stderr.write('\n');
  }
}

async function line(
  prompt: string,
  leaving: AbortController,
  output: NodeJS.WritableStream,
  onReady?: () => void,
): Promise<string> {
  const terminal = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 });
  onReady?.();
  // In raw mode, Ctrl-C arrives as a key press instead of a signal.
  terminal.on('SIGINT', () => leaving.abort());
  const onEndOfInput = (): void => leaving.abort();
  terminal.on('close', onEndOfInput);
  try {
    return await terminal.question(prompt, { signal: leaving.signal });
  } catch (cause) {
    throw new CliError('detached', 'interrupted at a prompt', undefined, cause);
  } finally {
    // Remove only our `close` listener. Readline's own stops the echo, or the next prompt would echo each key twice.
    terminal.off('close', onEndOfInput);
    terminal.close();
  }
}
