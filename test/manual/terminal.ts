import { chmod, mkdir, readFile, realpath, symlink, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { builtIchor } from '../support/built-ichor.ts';
import { folderOf } from '../support/folder.ts';
import { withoutNotices } from '../support/notices.ts';
import { run, tail } from '../support/run.ts';

export const ROOT = join(import.meta.dirname, '..', '..');

export interface StepOptions {
  /** Arguments to add to the command, because a lab needs them or nobody can answer a prompt. */
  readonly extra?: string;
  readonly exit?: number;
  /** The cluster's name, where a page tells its reader to use that in place of `prod`. */
  readonly name?: string;
}

/** A reader's shell, with a home directory of its own and the built `ichor`. Disposing of it stops its labs. */
export interface Terminal extends AsyncDisposable {
  readonly home: string;
  readonly env: Record<string, string | undefined>;
  /** Runs a command line, and returns what it prints with example paths and addresses. */
  run(command: string, options?: StepOptions): Promise<string>;
  /** Like `run`, but the documentation page must contain the command. */
  follow(command: string, options?: StepOptions): Promise<string>;
}

export async function openTerminal(page: string): Promise<Terminal> {
  const text = await readFile(join(ROOT, page), 'utf8');
  const program = await builtIchor();
  const folder = await folderOf({});
  const home = await realpath(folder.path);
  await mkdir(join(home, 'bin'));
  await writeFile(join(home, 'bin/ichor'), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`);
  await chmod(join(home, 'bin/ichor'), 0o700);
  await symlink(join(ROOT, 'docs'), join(home, 'docs'));
  const path = [join(home, 'bin'), process.env.PATH].join(delimiter);
  const env = {
    HOME: home,
    USER: 'operator',
    PATH: path,
    NO_COLOR: '1',
    TALOSCONFIG: undefined,
    KUBECONFIG: undefined,
  };

  async function step(command: string, { extra = '', exit = 0, name = 'prod' }: StepOptions = {}): Promise<string> {
    const options = { cwd: home, env, timeoutMs: 1_800_000 };
    const { code, stdout } = await run('sh', ['-c', `${command.replace(' prod', ` ${name}`)} ${extra} 2>&1`], options);
    if (code !== exit) throw new Error(`${page}: ${command} exited with code ${code}:\n${tail(stdout, 20)}`);
    return withoutNotices(stdout)
      .replaceAll(home, '/home/you')
      .replaceAll(/\b127\.77\.\d+\./g, '192.0.2.')
      .trimEnd();
  }

  return {
    home,
    env,
    run: step,
    follow(command, options) {
      const isInPage = text.split('\n').some((line) => line.replace(/ +# .*/, '') === command);
      return isInPage ? step(command, options) : Promise.reject(new Error(`${page} no longer says: ${command}`));
    },
    async [Symbol.asyncDispose]() {
      await run('sh', ['-c', '[ ! -d my-lab ] || ichor lab down my-lab'], { cwd: home, env });
      await folder[Symbol.asyncDispose]();
    },
  };
}
