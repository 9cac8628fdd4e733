import { chmod, rename, writeFile } from 'node:fs/promises';

/** Atomically writes a file that only its owner can read. Use it for text that may contain keys. */
export async function writePrivate(path: string, text: string | Uint8Array): Promise<void> {
  const draft = `${path}.${process.pid}.tmp`;
  await writeFile(draft, text, { mode: 0o600 });
  // A temporary file left by an earlier process would keep its old mode.
  await chmod(draft, 0o600);
  await rename(draft, path);
}
