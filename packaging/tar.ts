import { execFileSync } from 'node:child_process';

/** With a fixed order, time, owner and mode, the same files always give the same bytes. */
const REPRODUCIBLE = ['--sort=name', '--mtime=@0', '--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX'];

/** An archive of one entry of a directory, or of all. Needs GNU tar. */
export function tar(directory: string, entry = '.'): Buffer {
  return execFileSync('tar', ['--create', ...REPRODUCIBLE, '--directory', directory, entry], { maxBuffer: 2 ** 30 });
}
