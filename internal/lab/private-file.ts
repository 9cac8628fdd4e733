import { chmod, rename, writeFile } from 'node:fs/promises';

/** Atomically writes a file that only its owner can read. Use it for text that may contain keys. */
export async function writePrivate(path: string, text: string | Uint8Array): Promise<void> {
  const draft = `${path}.${process.pid}.tmp`;
  await writeFile(draft, text, { mode: 0o600 });
  // Set the mode again, because `writeFile` keeps the mode of a temporary file that an earlier process left.
  await chmod(draft, 0o600);
  await rename(draft, path);
}
