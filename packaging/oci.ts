import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CONTAINER, writeRootfs } from './rootfs.ts';

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

const MANIFEST = 'application/vnd.oci.image.manifest.v1+json';

/** With a fixed order, time, owner and mode, the same files always give the same digest. */
const REPRODUCIBLE = ['--sort=name', '--mtime=@0', '--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX'];

/** Writes the controller image as an OCI image layout and returns its digest. Registry clients compress it on push. */
export async function writeImage({
  layout,
  dist,
  tag,
}: {
  layout: string;
  dist: string;
  tag: string;
}): Promise<string> {
  await using root = await mkdtempDisposable(join(tmpdir(), 'ichor-rootfs-'));
  await writeRootfs(root.path, dist);
  const files = execFileSync('tar', ['--create', ...REPRODUCIBLE, '--directory', root.path, '.'], {
    maxBuffer: 2 ** 30,
  });

  const layer = await writeBlob(layout, 'application/vnd.oci.image.layer.v1.tar', files);
  const config = await writeBlob(
    layout,
    'application/vnd.oci.image.config.v1+json',
    JSON.stringify({
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: CONTAINER,
      rootfs: { type: 'layers', diff_ids: [layer.digest] },
    }),
  );
  const manifest = await writeBlob(
    layout,
    MANIFEST,
    JSON.stringify({ schemaVersion: 2, mediaType: MANIFEST, config, layers: [layer] }),
  );
  const manifests = [{ ...manifest, annotations: { 'org.opencontainers.image.ref.name': tag } }];
  await writeFile(join(layout, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests }));
  await writeFile(join(layout, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }));
  return manifest.digest;
}

async function writeBlob(layout: string, mediaType: string, content: string | Buffer): Promise<Descriptor> {
  const hash = createHash('sha256').update(content).digest('hex');
  await mkdir(join(layout, 'blobs/sha256'), { recursive: true });
  await writeFile(join(layout, 'blobs/sha256', hash), content);
  return { mediaType, digest: `sha256:${hash}`, size: Buffer.byteLength(content) };
}
