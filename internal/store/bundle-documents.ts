import { type BundleDocument, BundleError } from '../../pkg/bundle/index.ts';
import { isKubeError } from '../../pkg/kube/index.ts';
import type { History } from '../rotation/history/changes.ts';
import { checkCondition, type DocumentStore, documentsIn, ENCRYPTION_PATCH_DOCUMENT } from './documents.ts';
import { StoreError } from './error.ts';
import { EXPORTED_DOCUMENTS, mergeDocuments } from './merge-documents.ts';
import { withOwnPatch } from './owner.ts';
import { readExport } from './read-export.ts';

/** The bundle file of a store. */
export interface BundleFile {
  read(): Promise<BundleDocument>;
  /** Removes the files that an export embedded in the bundle file. */
  detach(): Promise<void>;
  /** The changes that came with the bundle, in the operations that git tracks beside it. */
  readonly changes?: () => Promise<History>;
}

/** A store's YAML files, merged with those embedded in its bundle file if that file is an export. */
export interface BundleDocuments extends DocumentStore {
  /** Only the store's own YAML files, without those embedded in the bundle file. */
  readonly stored: DocumentStore;
  /** Moves the files embedded in the bundle file into the store. Call it before the bundle is replaced. */
  takeAttachments(): Promise<void>;
}

/**
 * Combines a store's YAML files with those embedded in its bundle file, which a user may replace with an export at any
 * time. Reads merge both sets and write nothing. The bundle file changes only when a write contradicts its embedded
 * files, which would otherwise undo that write.
 */
export function bundleDocuments(files: DocumentStore, file: BundleFile): BundleDocuments {
  const readBundle = (): Promise<BundleDocument | undefined> =>
    file.read().catch((error: unknown) => {
      // Treat an unreadable bundle as absent. Any caller that needs the bundle itself reports the error.
      if (error instanceof BundleError || error instanceof StoreError || isKubeError(error, 'forbidden'))
        return undefined;
      throw error;
    });
  const stored = withOwnPatch(files, readBundle, file.changes);

  /** Returns the bundle file if it is an export whose embedded files may affect the stored file `name`. */
  async function exportFor(name?: string): Promise<BundleDocument | undefined> {
    if (name !== undefined && !EXPORTED_DOCUMENTS.includes(name)) return undefined;
    const document = await readBundle();
    if (document === undefined) return undefined;
    const { documents, rotation } = await readExport(document);
    return documents.size + rotation.size > 0 ? document : undefined;
  }

  /** The content of the file `name` after its stored `text` is merged with the files embedded in the bundle file. */
  async function merged(document: BundleDocument, name: string, text: string | undefined): Promise<string | undefined> {
    const texts = new Map(text === undefined ? [] : [[name, text]]);
    const draft: DocumentStore = {
      ...documentsIn(texts),
      readDocument: async (each) => (each === name ? texts.get(name) : stored.readDocument(each)),
    };
    await mergeDocuments(draft, (await readExport(document)).documents, document.bundle, [name]);
    return texts.get(name);
  }

  async function takeAttachments(name?: string): Promise<void> {
    const document = await exportFor(name);
    if (document === undefined) return;
    const { documents, hasNewSecrets } = await readExport(document);
    await mergeDocuments(stored, documents, document.bundle);
    if (!hasNewSecrets) await file.detach();
  }

  async function readDocument(name: string): Promise<string | undefined> {
    const document = await exportFor(name);
    const text = await stored.readDocument(name);
    return document === undefined ? text : merged(document, name, text);
  }

  return {
    stored,
    readDocument,
    takeAttachments,
    async writeDocument(name, text, options) {
      const document = await exportFor(name);
      if (document === undefined) return stored.writeDocument(name, text, options);
      if (name === ENCRYPTION_PATCH_DOCUMENT || (await merged(document, name, text)) !== text) {
        await takeAttachments();
        return stored.writeDocument(name, text, options);
      }
      const present = await stored.readDocument(name);
      checkCondition(name, await merged(document, name, present), text, options);
      return stored.writeDocument(
        name,
        text,
        options && (present === undefined ? { create: true } : { replaces: present }),
      );
    },
    async removeDocument(name) {
      await takeAttachments(name);
      return stored.removeDocument(name);
    },
    async listDocuments() {
      const listed = await stored.listDocuments();
      if ((await exportFor()) === undefined) return listed;
      const names = listed.filter((name) => !EXPORTED_DOCUMENTS.includes(name));
      for (const name of EXPORTED_DOCUMENTS) if ((await readDocument(name)) !== undefined) names.push(name);
      return names.sort();
    },
  };
}
