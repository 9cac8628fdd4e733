import { execFileSync } from 'node:child_process';

/** tar flags that fix the order, time, owner and mode, so that the same files always give the same archive. */
const REPRODUCIBLE = ['--sort=name', '--mtime=@0', '--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX'];

/** Creates a reproducible tar archive of `entry` in `directory`, by default of the whole directory. Needs GNU tar. */
export function tar(directory: string, entry = '.'): Buffer {
  return execFileSync('tar', ['--create', ...REPRODUCIBLE, '--directory', directory, entry], { maxBuffer: 2 ** 30 });
}
