import { existsSync } from 'node:fs';
import { cp, mkdtempDisposable, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { output, run, tail } from './run.ts';
import { buildSettings } from './user-settings.ts';

const ROOT = join(import.meta.dirname, '..', '..');

/** Ichor as `npm install --global` leaves it, outside the checkout. */
export interface InstalledIchor extends AsyncDisposable {
  /** The `ichor` command. Run it directly, not through node. */
  readonly command: string;
  /** The installed package's directory. */
  readonly directory: string;
  /** A PATH that has `ichor` and the host's own Node.js, but not the checkout's. */
  readonly path: string;
  /** What npm warned about during the install. */
  readonly warnings: readonly string[];
}

/** Installs the working tree from a packed tarball, or from a git URL. */
export async function installIchor(from: 'tarball' | 'git' = 'tarball'): Promise<InstalledIchor> {
  await using clone = await mkdtempDisposable(join(tmpdir(), 'ichor-clone-'));
  const files = await output('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    cwd: ROOT,
    env: buildSettings(),
  });
  for (const file of files.split('\0')) {
    if (file !== '' && existsSync(join(ROOT, file))) await cp(join(ROOT, file), join(clone.path, file));
  }
  const hostPath = (process.env.PATH ?? '').split(delimiter).filter((folder) => !folder.includes('node_modules'));
  const env = { PATH: hostPath.join(delimiter), NODE_ENV: undefined, npm_config_prefer_offline: 'true' };
  const inClone = (program: string, ...args: string[]) => output(program, args, { cwd: clone.path, env });

  let source: string;
  if (from === 'git') {
    await inClone('git', 'init', '--quiet');
    await inClone('git', 'add', '--all');
    await inClone(
      'git',
      '-c',
      'user.name=test',
      '-c',
      'user.email=test@example.com',
      'commit',
      '--quiet',
      '-m',
      'test',
    );
    source = `git+file://${clone.path}`;
  } else {
    // Reuse the checkout's dependencies. The install from a git URL tests a clone that has none.
    await symlink(join(ROOT, 'node_modules'), join(clone.path, 'node_modules'));
    source = join(clone.path, (await inClone('npm', 'pack', '--silent')).trim());
  }
  const prefix = await mkdtempDisposable(join(tmpdir(), 'ichor-installed-'));
  const { code, stderr } = await run('npm', ['install', '--global', '--prefix', prefix.path, source], {
    cwd: prefix.path,
    env,
  });
  if (code !== 0) throw new Error(`npm install exited with code ${code}:\n${tail(stderr)}`);
  return {
    warnings: stderr.split('\n').filter((line) => line.startsWith('npm warn')),
    command: join(prefix.path, 'bin', 'ichor'),
    directory: join(prefix.path, 'lib', 'node_modules', 'ichor'),
    path: [join(prefix.path, 'bin'), ...hostPath].join(delimiter),
    [Symbol.asyncDispose]: () => prefix.remove(),
  };
}
