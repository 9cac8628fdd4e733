import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { builtIchor } from '../../support/built-ichor.ts';

/** The built `ichor controller` in a process of its own. Disposing of it kills it. */
export interface Replica extends AsyncDisposable {
  readonly child: ChildProcess;
  readonly exitCode: Promise<number | null>;
  log(): string;
  get(path: string): Promise<Response>;
}

/** Resolves when the replica's caches are filled. */
export async function startReplica(
  kubeconfig: string,
  flags: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
  otherProgram?: string,
): Promise<Replica> {
  const program = otherProgram ?? (await builtIchor({ withUi: flags.some((flag) => flag.startsWith('--ui-')) }));
  const args = [program, 'controller', '--kubeconfig', kubeconfig, '--listen', '127.0.0.1:0', ...flags];
  const child = spawn(process.execPath, args, { env: { ...process.env, ...env }, stdio: ['ignore', 'ignore', 'pipe'] });
  const kill = (): boolean => child.kill('SIGKILL');
  process.once('exit', kill);
  const exitCode = once(child, 'close').then(() => child.exitCode);
  let log = '';
  await new Promise<void>((resolve, reject) => {
    child.stderr.on('data', (chunk) => {
      log += chunk;
      if (log.includes('controller ready') && log.includes('controller started')) resolve();
    });
    void exitCode.then(() => reject(new Error(`the controller exited:\n${log}`)));
  });
  return {
    child,
    exitCode,
    log: () => log,
    get: (path) => fetch(`http://127.0.0.1:${/"port":(\d+)/.exec(log)?.[1]}${path}`),
    async [Symbol.asyncDispose]() {
      process.off('exit', kill);
      kill();
      await exitCode;
    },
  };
}
