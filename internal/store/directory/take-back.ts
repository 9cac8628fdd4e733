import { join } from 'node:path';
import { BundleError, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type DocumentStore, documentsIn } from '../documents.ts';
import { StoreError } from '../error.ts';
import { removeFile } from '../files/atomic-file.ts';
import { type BundleFiles, readBundleFile } from '../files/bundle-files.ts';
import { documentPath } from '../files/document-files.ts';
import { EXPORT_MARKER } from '../files/layout.ts';
import { isKeyDocument } from '../key-files.ts';
import { EXPORTED_DOCUMENTS, mergeDocuments } from '../merge-documents.ts';
import { readSetAsideFiles, type SetAsideFile } from '../set-aside.ts';
import { isOvertakenPartial } from '../source-bundle.ts';

/**
 * Puts the content of each intact file that was set aside back, beside what was stored since. The file is removed last,
 * and merging it twice changes nothing, so this may be interrupted anywhere. Returns a warning for each that stays.
 */
export async function takeBack(
  at: BundleFiles,
  documents: DocumentStore,
  write: (work: () => Promise<void>) => Promise<void>,
  onChange: () => void,
): Promise<string[]> {
  const { bundle } = await readBundleFile(at);
  const warnings: string[] = [];
  for (const file of await newestFirst(at, await readSetAsideFiles(documents, bundle))) {
    if (file.state !== 'intact') continue;
    const { name, original, text } = file;
    try {
      const present = await documents.readDocument(original);
      const next = await combined(original, text, present, bundle);
      if (next !== undefined && next !== present) {
        // The last export may lack these keys, so the status must ask for another.
        if (isKeyDocument(original)) await write(() => removeFile(at.files, join(at.directory, EXPORT_MARKER)));
        await documents.writeDocument(original, next, present === undefined ? { create: true } : { replaces: present });
      }
      await documents.removeDocument(name);
      onChange();
    } catch (error) {
      if (!(error instanceof BundleError || error instanceof StoreError)) throw error;
      warnings.push(`cannot take documents/${name} back, so keep it: ${error.message}`);
    }
  }
  return warnings;
}

/** Each file counts as earlier than what is stored, which includes any that came back before it. Its name is random. */
async function newestFirst({ files, directory }: BundleFiles, aside: readonly SetAsideFile[]): Promise<SetAsideFile[]> {
  const dated: { readonly file: SetAsideFile; readonly at: number }[] = [];
  for (const file of aside)
    dated.push({ file, at: (await files.facts(documentPath(directory, file.name)))?.writtenAt ?? 0 });
  return dated.sort((a, b) => b.at - a.at).map(({ file }) => file);
}

/** The later entries of a list follow the earlier ones. Of any other document, the later version replaces the earlier. */
async function combined(
  name: string,
  earlier: string,
  later: string | undefined,
  bundle: SecretsBundle,
): Promise<string | undefined> {
  const draft = documentsIn(new Map([[name, earlier]]));
  if (later === undefined) return (await isOvertakenPartial(draft, bundle)) ? undefined : earlier;
  if (!EXPORTED_DOCUMENTS.includes(name)) return later;
  await mergeDocuments(draft, new Map([[name, later]]), bundle, [name]);
  return draft.readDocument(name);
}
