import { createHash } from 'node:crypto';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { CONTAINER, writeRootfs } from './rootfs.ts';
import { tar } from './tar.ts';

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

const INDEX = 'application/vnd.oci.image.index.v1+json';
const MANIFEST = 'application/vnd.oci.image.manifest.v1+json';
const LAYER = 'application/vnd.oci.image.layer.v1.tar';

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
  const layer = await writeBlob(layout, LAYER, tar(root.path));
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
  return writeTag(layout, tag, await writeManifest(layout, architecture, layer, layer.digest));
}

/**
 * Writes one image for several architectures, from the root file system of each, and returns its digest. The layers are
 * compressed, so a push keeps that digest.
 */
export async function writeImageIndex(
  layout: string,
  tag: string,
  roots: ReadonlyMap<string, string>,
): Promise<string> {
  const manifests = [];
  for (const [architecture, root] of roots) {
    const files = tar(root);
    const layer = await writeBlob(layout, `${LAYER}+gzip`, gzipSync(files));
    const manifest = await writeManifest(layout, architecture, layer, `sha256:${sha256(files)}`);
    manifests.push({ ...manifest, platform: { architecture, os: 'linux' } });
  }
  const index = await writeBlob(layout, INDEX, JSON.stringify({ schemaVersion: 2, mediaType: INDEX, manifests }));
  return writeTag(layout, tag, index);
}

/** The SHA-256 of `content`, in hexadecimal. */
export function sha256(content: string | Buffer): string {
  return createHash('sha256').update(content).digest('hex');
}

async function writeManifest(
  layout: string,
  architecture: string,
  layer: Descriptor,
  diffId: string,
): Promise<Descriptor> {
  const config = await writeBlob(
    layout,
    'application/vnd.oci.image.config.v1+json',
    JSON.stringify({ architecture, os: 'linux', config: CONTAINER, rootfs: { type: 'layers', diff_ids: [diffId] } }),
  );
  return writeBlob(
    layout,
    MANIFEST,
    JSON.stringify({ schemaVersion: 2, mediaType: MANIFEST, config, layers: [layer] }),
  );
}

async function writeTag(layout: string, tag: string, image: Descriptor): Promise<string> {
  const manifests = [{ ...image, annotations: { 'org.opencontainers.image.ref.name': tag } }];
  await writeFile(join(layout, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests }));
  await writeFile(join(layout, 'oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }));
  return image.digest;
}

async function writeBlob(layout: string, mediaType: string, content: string | Buffer): Promise<Descriptor> {
  const hash = sha256(content);
  await mkdir(join(layout, 'blobs/sha256'), { recursive: true });
  await writeFile(join(layout, 'blobs/sha256', hash), content);
  return { mediaType, digest: `sha256:${hash}`, size: Buffer.byteLength(content) };
}
