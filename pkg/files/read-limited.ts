import { createReadStream } from 'node:fs';

/** An input that is larger than its reader allows. */
export class TooLargeError extends Error {
  override readonly name = 'TooLargeError';

  constructor(maxBytes: number) {
    super(`exceeds the limit of ${maxBytes / 2 ** 20} MiB`);
  }
}

/**
 * Reads a file or a stream, and stops as soon as it exceeds `maxBytes`. Works for pipes, whose size is not known.
 * Errors: {@link TooLargeError}, and Node's own with their `code`.
 */
export async function readLimited(source: string | AsyncIterable<Uint8Array>, maxBytes: number): Promise<Buffer> {
  const stream: AsyncIterable<Uint8Array> = typeof source === 'string' ? createReadStream(source) : source;
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of stream) {
    size += chunk.length;
    if (size > maxBytes) throw new TooLargeError(maxBytes);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Why a file could not be read, as the rest of a sentence that starts with its name. */
export function readProblem(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === undefined) return message;
  if (code === 'ENOENT') return 'does not exist';
  if (code === 'EISDIR') return 'is a directory, not a file';
  return `cannot be read: ${code === 'EACCES' ? 'permission denied' : code}`;
}
