const BLOCK_BYTES = 512;
const NAME = { at: 0, bytes: 100 };
const SIZE = { at: 124, bytes: 12 };
const TYPE = { at: 156, bytes: 1 };

/**
 * The content of one entry of a tar archive. The archive may lack its padding and end marker: for a kubeconfig, Talos
 * closes the gzip stream but not the tar archive.
 *
 * @throws Error if the entry is missing or truncated
 */
export function readTarEntry(archive: Buffer, name: string): Buffer {
  let at = 0;
  while (at + BLOCK_BYTES <= archive.length) {
    const header = archive.subarray(at, at + BLOCK_BYTES);
    const entry = text(header, NAME);
    if (entry === '') break;
    const size = Number.parseInt(text(header, SIZE), 8);
    const content = archive.subarray(at + BLOCK_BYTES, at + BLOCK_BYTES + size);
    if (!(content.length === size)) throw new Error(`the content of ${entry} is truncated`);
    if (entry === name) return content;
    at += BLOCK_BYTES + Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
  }
  throw new Error(`there is no entry ${name}`);
}

/**
 * Streams the content of the first regular file in a tar archive.
 *
 * @throws Error when there is none or its content is cut off
 */
export async function* streamFirstFile(archive: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let pending: Buffer = Buffer.alloc(0);
  let toSkip = 0;
  let left: number | undefined;
  for await (const chunk of archive) {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    while (left === undefined) {
      const skipped = Math.min(toSkip, pending.length);
      toSkip -= skipped;
      pending = pending.subarray(skipped);
      if (pending.length < BLOCK_BYTES) break;
      const size = Number.parseInt(text(pending, SIZE), 8);
      if (!(size >= 0)) throw new Error('the archive holds no file');
      if (['', '0'].includes(text(pending, TYPE))) left = size;
      else toSkip = Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
      pending = pending.subarray(BLOCK_BYTES);
    }
    if (left === undefined) continue;
    const content = pending.subarray(0, left);
    pending = Buffer.alloc(0);
    left -= content.length;
    if (content.length > 0) yield content;
    if (left === 0) return;
  }
  throw new Error('the archive is truncated');
}

function text(header: Buffer, field: { at: number; bytes: number }): string {
  const raw = header.subarray(field.at, field.at + field.bytes).toString('latin1');
  return raw.split('\0')[0]?.trim() ?? '';
}
