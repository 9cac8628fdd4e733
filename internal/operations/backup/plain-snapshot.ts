import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { OperationError } from '../error.ts';

/** bbolt's magic number, which follows the header of the first page. */
const BOLT_MAGIC = { offset: 16, bytes: 'edda0ced' };
/** The size of a bbolt database is a multiple of this. A snapshot appends its SHA-256 to the database. */
const SECTOR_BYTES = 512;

const ARCHIVE_MAGIC: Readonly<Record<string, string>> = { gzip: '1f8b', zstd: '28b52ffd' };

/** Whether a file is an unencrypted etcd snapshot. Errors: `usage` unless it is one, or could be an Ichor backup. */
export async function isPlainSnapshot(path: string): Promise<boolean> {
  const start = await buffer(createReadStream(path, { end: 63 })).catch((error: Error) => {
    throw new OperationError('usage', `cannot read ${path}: ${error.message}`);
  });
  if (start.subarray(BOLT_MAGIC.offset).toString('hex').startsWith(BOLT_MAGIC.bytes)) return true;
  const text = start.toString('latin1');
  if (text.startsWith('age-encryption.org/v1\n-> scrypt ')) return false;
  if (/^(age-encryption\.org\/v1\n|\s*-----BEGIN AGE)/.test(text)) {
    throw new OperationError('usage', `${path} was not encrypted by Ichor`, 'Decrypt it with age first.');
  }
  const [tool] = Object.entries(ARCHIVE_MAGIC).find(([, magic]) => start.toString('hex').startsWith(magic)) ?? [];
  if (tool !== undefined) throw new OperationError('usage', `${path} is compressed`, `Run ${tool} -d on it first.`);
  throw new OperationError('usage', `${path} is not an etcd snapshot or an Ichor backup, or it is damaged`);
}

/** Whether a file is a copy of a member's database, which lacks the checksum of a snapshot. */
export async function lacksChecksum(path: string): Promise<boolean> {
  return (await stat(path)).size % SECTOR_BYTES === 0;
}

/** Streams a snapshot. A copy of a member's database gets the checksum that it lacks. */
export async function* readPlainSnapshot(path: string): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
    hash.update(chunk);
    yield chunk;
  }
  if (await lacksChecksum(path)) yield hash.digest();
}
