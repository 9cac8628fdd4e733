import { mkdir } from 'node:fs/promises';

/** Creates a folder and its missing parents with mode 0700. Does nothing if it exists. */
export async function makeFolder(path: string): Promise<void> {
  await mkdir(path, { recursive: true, mode: 0o700 });
}
