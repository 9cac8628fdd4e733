// npm run image -- [--out DIR]   builds the controller image as an OCI layout, without a container daemon
// npm run image -- --rootfs DIR  writes only its files, for the Containerfile
import { execFileSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import manifest from '../package.json' with { type: 'json' };
import { writeImage } from './oci.ts';
import { writeRootfs } from './rootfs.ts';

const { values } = parseArgs({
  options: { out: { type: 'string', default: 'ichor-image' }, rootfs: { type: 'string' } },
});

if (process.platform !== 'linux') {
  process.stderr.write('error: npm run image needs Linux. On other systems, build the Containerfile.\n');
  process.exit(2);
}
execFileSync(process.execPath, ['build.ts'], { stdio: 'inherit' });
if (values.rootfs === undefined) {
  const digest = await writeImage({ layout: values.out, dist: 'dist', tag: manifest.version });
  process.stdout.write(`Built oci:${values.out}:${manifest.version} (${digest})\n`);
} else {
  await writeRootfs(values.rootfs, 'dist');
}
