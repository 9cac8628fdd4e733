import { StoreError } from './error.ts';

/** The record of the key rotation in progress. */
export const KEY_RECORD_DOCUMENT = 'keyrotation.yaml';

/** The config patch that regenerated machine configs need when the bundle cannot describe the cluster's encryption. */
export const ENCRYPTION_PATCH_DOCUMENT = 'encryption-patch.yaml';

/**
 * Named YAML documents that are as secret as the bundle and are protected in the same way. Writes do not need the
 * cluster lock, but a store that has lost the lock refuses them.
 */
export interface DocumentStore {
  readDocument(name: string): Promise<string | undefined>;
  /** Atomic, durable and read back. With `create`, fails with `exists` if the document holds a different text. */
  writeDocument(name: string, text: string, options?: { readonly create?: boolean }): Promise<void>;
  /** Idempotent. */
  removeDocument(name: string): Promise<void>;
  /** Sorted by name. */
  listDocuments(): Promise<readonly string[]>;
}

/** Whether a document may have this name. The bundle and the CA rotation record have their own methods. */
export function isDocumentName(name: string): boolean {
  return /^[a-z0-9][-a-z0-9]{0,122}\.yaml$/.test(name) && name !== 'secrets.yaml' && name !== 'rotation.yaml';
}

/** Errors: `malformed` for an invalid name. `where` names the store. */
export function checkDocumentName(name: string, where: string): void {
  if (isDocumentName(name)) return;
  throw new StoreError(
    'malformed',
    where,
    `${JSON.stringify(name)} is not a document name. Use lower-case letters, digits and dashes, then .yaml; secrets.yaml and rotation.yaml are reserved`,
  );
}

/** Keeps documents in a map, as for an export or the simulator. */
export function documentsIn(texts: Map<string, string>): DocumentStore {
  return {
    readDocument: async (name) => texts.get(name),
    async writeDocument(name, text, options) {
      checkDocumentName(name, 'memory');
      if (options?.create === true) refuseOverwrite(name, texts.get(name), text);
      texts.set(name, text);
    },
    async removeDocument(name) {
      texts.delete(name);
    },
    listDocuments: async () => [...texts.keys()].sort(),
  };
}

/** The check behind `create`. Errors: `exists`. */
export function refuseOverwrite(where: string, present: string | undefined, text: string): void {
  if (present === undefined || present === text) return;
  throw new StoreError('exists', where, 'already exists with different content. Nothing was changed');
}
