import { hash } from 'node:crypto';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { type BundleDocument, readersOf } from '../../../pkg/bundle/index.ts';
import { ensureDirectory, replaceFile } from './atomic-file.ts';
import type { BundleFiles } from './bundle-files.ts';
import { LAST_EXPORT } from './layout.ts';

const LastExport = z.object({
  path: z.string(),
  /** The fingerprint of each exported secret. */
  secrets: z.record(z.string(), z.string().optional()),
  /** The {@link protectionOf} the bundle at that time. The export itself may have other recipients. */
  protection: z.string(),
});

/** Where a directory's keys were last exported to. Holds no secret. */
export type LastExport = z.infer<typeof LastExport>;

/** A damaged record counts as none, because the export itself is unaffected. */
export async function readLastExport(at: BundleFiles): Promise<LastExport | undefined> {
  const bytes = await at.files.read(join(at.directory, LAST_EXPORT));
  try {
    return bytes && LastExport.parse(JSON.parse(Buffer.from(bytes).toString()));
  } catch {
    return undefined;
  }
}

/** The caller must hold the write lock. */
export async function writeLastExport(at: BundleFiles, record: LastExport): Promise<void> {
  const path = join(at.directory, LAST_EXPORT);
  await ensureDirectory(at.files, dirname(path));
  await replaceFile(at, path, Buffer.from(`${JSON.stringify(record, undefined, 2)}\n`));
}

/** A digest that two files share only if the same keys open them. An age file names none, so all of it counts. */
export async function protectionOf(document: BundleDocument): Promise<string> {
  const bytes = await document.write();
  return hash('sha256', document.encryption === 'age' ? bytes : readersOf(bytes, document.path));
}
