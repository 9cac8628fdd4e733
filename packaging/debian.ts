import { execFileSync } from 'node:child_process';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** The Debian packages in the image: a shell for evacuation hooks, the libraries of Node.js, and their licences. */
export const PACKAGES = ['dash', 'libatomic1', 'libc6', 'libgcc-s1', 'libstdc++6', 'gcc-12-base'];

/** A package that is part of the image. */
export interface DebianPackage {
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
}

/**
 * Unpacks the packages for an architecture into `root`, from the host's apt sources. apt keeps its state in `scratch`, so
 * this needs no root and changes nothing on the host.
 */
export async function unpackDebian(root: string, architecture: string, scratch: string): Promise<DebianPackage[]> {
  await mkdir(join(scratch, 'lists/partial'), { recursive: true });
  await mkdir(root, { recursive: true });
  await writeFile(join(scratch, 'status'), '');
  const options = Object.entries({
    'APT::Architecture': architecture,
    'APT::Architectures': architecture,
    'APT::Sandbox::User': 'root',
    'Acquire::Languages': 'none',
    'Dir::Cache': scratch,
    'Dir::State::lists': join(scratch, 'lists'),
    'Dir::State::status': join(scratch, 'status'),
  }).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  for (const command of [
    ['update', '--error-on=any'],
    ['download', ...PACKAGES],
  ]) {
    execFileSync('apt-get', ['-qq', ...options, ...command], { cwd: scratch, stdio: 'inherit' });
  }

  const files = (await readdir(scratch)).filter((file) => file.endsWith('.deb')).sort();
  return files.map((file) => {
    const path = join(scratch, file);
    const field = (name: string): string =>
      execFileSync('dpkg-deb', ['--field', path, name], { encoding: 'utf8' }).trim();
    execFileSync('dpkg-deb', ['--extract', path, root]);
    return { name: field('Package'), version: field('Version'), architecture };
  });
}
