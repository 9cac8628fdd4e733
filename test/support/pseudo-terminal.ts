import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { shellQuote } from '../../pkg/files/index.ts';
import { findProgram } from './programs.ts';
import { type Screen, screenAfter } from './screen.ts';

/** Whether util-linux's `script` is there. That of macOS takes other options. */
export const HAS_PSEUDO_TERMINAL: boolean = process.platform === 'linux' && findProgram('script') !== undefined;

/** A program on a terminal of its own. Disposing of it hangs the terminal up. */
export interface PseudoTerminal extends Disposable {
  /** What the terminal shows now. */
  screen(): Screen;
  /** Resolves with the screen once its text matches. Rejects if the program exits first. */
  shows(pattern: RegExp): Promise<Screen>;
  type(keys: string): void;
  readonly exitCode: Promise<number>;
}

interface Options {
  readonly columns: number;
  readonly height?: number;
  readonly home?: string;
}

export function onPseudoTerminal(command: readonly string[], { columns, height = 24, home }: Options): PseudoTerminal {
  const line = `stty cols ${columns} rows ${height}; exec ${command.map(shellQuote).join(' ')}`;
  const env = { PATH: process.env.PATH, HOME: home, TERM: 'xterm-256color' };
  const child = spawn('script', ['-qefc', line, '/dev/null'], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    output += chunk;
  });
  let hasExited = false;
  const exitCode = once(child, 'close').then(([code]) => {
    hasExited = true;
    return code as number;
  });
  const screen = (): Screen => screenAfter(output, { columns, height });
  return {
    screen,
    async shows(pattern) {
      for (;;) {
        const now = screen();
        if (pattern.test(now.rows.join('\n'))) return now;
        if (hasExited) throw new Error(`the terminal never showed ${pattern}:\n${now.rows.join('\n')}`);
        await Promise.race([once(child.stdout, 'data'), exitCode]);
      }
    },
    type: (keys) => void child.stdin.write(keys),
    exitCode,
    [Symbol.dispose]: () => void child.kill('SIGKILL'),
  };
}
