import { createHash } from 'node:crypto';

/** A fake etcd snapshot in two chunks. Like a real one, it ends with the SHA-256 of the preceding bytes. */
export async function* aSnapshot(content: string): AsyncIterable<Uint8Array> {
  const bytes = Buffer.from(content);
  yield bytes;
  yield createHash('sha256').update(bytes).digest();
}
