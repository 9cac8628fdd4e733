import { StoreError } from './error.ts';

/** The record of the key rotation in progress. */
export const KEY_RECORD_DOCUMENT = 'keyrotation.yaml';

/** The record of the join secret rotation in progress. */
export const JOIN_RECORD_DOCUMENT = 'joinrotation.yaml';

/** The rotation record files that are stored beside the bundle, because they hold the only copy of a new secret. */
export const RECORD_DOCUMENTS: readonly string[] = [JOIN_RECORD_DOCUMENT, KEY_RECORD_DOCUMENT];

/** The config patch that regenerated machine configs need when the bundle cannot describe the cluster's encryption. */
export const ENCRYPTION_PATCH_DOCUMENT = 'encryption-patch.yaml';

/** The changes of the cluster's secrets, by fingerprint. */
export const HISTORY_DOCUMENT = 'cluster-history.yaml';

/** The preconditions of a write. Both count as met if the document already holds the new text. */
export interface WriteCondition {
  /** The document must not exist yet. Errors: `exists`. */
  readonly create?: boolean;
  /** The document must currently hold this text. Errors: `conflict`. */
  readonly replaces?: string;
}

/**
 * Named YAML documents that are as secret as the bundle and are protected in the same way. Writes do not need the
 * cluster lock, but a store that has lost the lock refuses them.
 */
export interface DocumentStore {
  readDocument(name: string): Promise<string | undefined>;
  /** Writes a document atomically and durably, and reads it back to verify it. */
  writeDocument(name: string, text: string, options?: WriteCondition): Promise<void>;
  /** Removes a document, if it exists. */
  removeDocument(name: string): Promise<void>;
  /** Lists the names of the stored YAML files, sorted. */
  listDocuments(): Promise<readonly string[]>;
}

/** Whether a document may have this name. The bundle and the CA rotation record have their own methods. */
export function isDocumentName(name: string): boolean {
  return /^[a-z0-9][-a-z0-9]{0,122}\.yaml$/.test(name) && name !== 'secrets.yaml' && name !== 'rotation.yaml';
}

/** Whether a document is a file that Ichor has set aside. It may be intact, and only encrypted for another key. */
export function isDamagedCopy(name: string): boolean {
  return originalName(name) !== name;
}

/** The name that a file had before Ichor set it aside. */
export function originalName(name: string): string {
  return name.replace(/^damaged-[0-9a-f]{8}-/, '');
}

/** Throws a `malformed` StoreError if the document name is invalid. `where` names the store. */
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
      checkCondition(name, texts.get(name), text, options);
      texts.set(name, text);
    },
    async removeDocument(name) {
      texts.delete(name);
    },
    listDocuments: async () => [...texts.keys()].sort(),
  };
}

/** Throws if the precondition of a write is not met. A store calls this in the same atomic step as the write. */
export function checkCondition(
  where: string,
  present: string | undefined,
  text: string,
  { create, replaces }: WriteCondition = {},
): void {
  if (present === text) return;
  if (create === true && present !== undefined)
    throw new StoreError('exists', where, 'already exists with different content. Nothing was changed');
  if (replaces !== undefined && present !== replaces) throw changedMeanwhile(where);
}

export function changedMeanwhile(where: string): StoreError {
  return new StoreError('conflict', where, 'was changed by another process at the same time. Try again');
}
