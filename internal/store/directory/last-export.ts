import { hash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { type BundleDocument, encryptionOf, readersOf } from '../../../pkg/bundle/index.ts';
import { ensureDirectory, replaceFile } from '../files/atomic-file.ts';
import type { BundleFiles } from '../files/bundle-files.ts';
import { LAST_EXPORT } from '../files/layout.ts';

const ENCRYPTION_KINDS = ['plain', 'sops', 'age', 'passphrase'] as const;

/** What it takes to open a file. `passphrase` is age with a passphrase. */
export type EncryptionKind = (typeof ENCRYPTION_KINDS)[number];

const LastExport = z.object({
  path: z.string(),
  /** The fingerprint of each exported secret. */
  secrets: z.record(z.string(), z.string().optional()),
  /** The {@link protectionOf} the bundle at that time. The export itself may have other recipients. */
  protection: z.string(),
  /** The {@link encryptionKind} of the bundle at that time. Absent if 0.10.0 made the export. */
  kind: z.enum(ENCRYPTION_KINDS).optional(),
});

/** Where a directory's keys were last exported to. Holds no secret. */
export type LastExport = z.infer<typeof LastExport>;

/** A damaged record counts as none, because the export itself is unaffected. */
export async function readLastExport(at: Pick<BundleFiles, 'files' | 'directory'>): Promise<LastExport | undefined> {
  const bytes = await at.files.read(join(at.directory, LAST_EXPORT));
  try {
    const last = bytes && LastExport.parse(JSON.parse(Buffer.from(bytes).toString()));
    if (last === undefined) return undefined;
    // An export in the directory moves with it.
    const moved = join(at.directory, basename(last.path));
    const isThere = async (path: string): Promise<boolean> =>
      (await at.files.facts(path).catch(() => undefined)) !== undefined;
    return {
      ...last,
      ...(!(await isThere(last.path)) && (await isThere(moved)) && { path: moved }),
      ...(last.protection === hash('sha256', '') && { kind: 'plain' }),
    };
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

/** Works without the key, and throws {@link BundleError} for a damaged age header. */
export function encryptionKind(bytes: Uint8Array, path: string): EncryptionKind {
  const tool = encryptionOf(bytes, path) ?? 'plain';
  return tool === 'age' && readersOf(bytes, path) === 'scrypt' ? 'passphrase' : tool;
}
