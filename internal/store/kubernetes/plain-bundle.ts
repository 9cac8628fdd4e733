import { type BundleDocument, encryptionOf, openBundle } from '../../../pkg/bundle/index.ts';
import type { ArchiveFiles } from '../archive.ts';
import { StoreError } from '../error.ts';

/**
 * Opens a bundle from a Secret, and never decrypts it. A SOPS file names its own key servers, so whoever can write the
 * Secret could otherwise make its reader send credentials to any address.
 */
export async function openPlainBundle(bytes: Uint8Array, { path }: { readonly path: string }): Promise<BundleDocument> {
  const encryption = encryptionOf(bytes, path);
  if (encryption === undefined) return openBundle(bytes, { path });
  throw new StoreError(
    'malformed',
    path,
    `is encrypted with ${encryption}. Store it decrypted, as "ichor cluster register" does`,
  );
}

/**
 * Hides archived files that Ichor cannot have written, because a SOPS file could make its reader contact any address.
 */
export function ageFilesOnly(files: ArchiveFiles): ArchiveFiles {
  return {
    list: () => files.list(),
    async read(name) {
      const bytes = await files.read(name);
      return bytes && encryptionOf(bytes, name) === 'age' ? bytes : undefined;
    },
  };
}
