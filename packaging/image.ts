// npm run image -- [--out DIR]   builds the controller image as an OCI layout, without a container daemon
// npm run image -- --rootfs DIR  writes only its files, for the Containerfile
// The image gets the Node.js that ICHOR_NODE names, or else the one that runs this script.
import { execFileSync, spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import manifest from '../package.json' with { type: 'json' };
import { writeImage } from './oci.ts';
import { writeRootfs } from './rootfs.ts';

const { values } = parseArgs({
  options: { out: { type: 'string', default: 'ichor-image' }, rootfs: { type: 'string' } },
});

function fail(message: string): never {
  process.stderr.write(`error: ${message}\n`);
  process.exit(2);
}

if (process.platform !== 'linux') fail('npm run image needs Linux. On other systems, build the Containerfile.');
const { ICHOR_NODE: ownNode, ...env } = process.env;
if (ownNode) {
  // `npm run` puts npm's Node.js first on the PATH, where a bare name would find it.
  env.PATH = env.PATH?.replaceAll(/[^:]*\/node_modules\/\.bin:/g, '');
  const version = spawnSync(ownNode, ['--version'], { env, encoding: 'utf8' }).stdout?.trim() ?? '';
  if (!(Number.parseInt(version.slice(1), 10) >= 26)) {
    fail(
      `ICHOR_NODE must name Node.js 26 or newer, but ${ownNode} ${version === '' ? 'does not run' : `is ${version}`}`,
    );
  }
  process.exit(spawnSync(ownNode, process.argv.slice(1), { env, stdio: 'inherit' }).status ?? 1);
}
execFileSync(process.execPath, ['build.ts'], { stdio: 'inherit' });
if (values.rootfs === undefined) {
  const digest = await writeImage({ layout: values.out, dist: 'dist', tag: manifest.version });
  process.stdout.write(`Built oci:${values.out}:${manifest.version} (${digest})\n`);
} else {
  await writeRootfs(values.rootfs, 'dist');
}
