import { basename, dirname, join } from 'node:path';
import { isMap, parseDocument } from 'yaml';
import { readBackups } from '../backup-catalog.ts';
import { readBackupKeys } from '../backup-keys.ts';
import { readConfirmedNodes } from '../confirmed-nodes.ts';
import { type DocumentStore, isDocumentName } from '../documents.ts';
import { StoreError } from '../error.ts';
import { readEvidence } from '../evidence.ts';
import { readLeaks } from '../leaked-secrets.ts';
import { readRepairRecord } from '../repair-record.ts';
import { readRetiredKeys } from '../retired-keys.ts';
import { readKeptOptions } from '../source-bundle.ts';
import { createFile, ensureDirectory, removeFile } from './atomic-file.ts';
import { type BundleFiles, readBundleFile } from './bundle-files.ts';
import { documentPath } from './document-files.ts';

/** See `ClusterStore.setAsideDamaged`. Records and the encryption patch stay, because nodes may use their keys. */
export async function setAsideDamaged(
  at: BundleFiles,
  documents: DocumentStore,
  keepOutOfGit: (path: string) => Promise<void>,
): Promise<string[]> {
  const copies: string[] = [];
  for (const path of [...(await damagedDocuments(at, documents)), ...(await damagedOperations(at))]) {
    const copy = documentPath(at.directory, `damaged-${at.uniqueName().slice(0, 8)}-${basename(path)}`);
    await keepOutOfGit(copy);
    await ensureDirectory(at.files, dirname(copy));
    await createFile(at, copy, (await at.files.read(path)) ?? new Uint8Array());
    await removeFile(at.files, path);
    copies.push(copy);
  }
  return copies;
}

async function damagedDocuments(at: BundleFiles, store: DocumentStore): Promise<string[]> {
  const [{ bundle }, names] = [await readBundleFile(at), await store.listDocuments()];
  const results = await Promise.allSettled([
    ...[readLeaks, readBackups, readRetiredKeys, readConfirmedNodes, readRepairRecord].map((read) => read(store)),
    ...[readBackupKeys, readKeptOptions].map((read) => read(store, bundle)),
    ...names.flatMap((name) => /^evidence-(.+)\.yaml$/.exec(name)?.[1] ?? []).map((name) => readEvidence(store, name)),
  ]);
  // A file that this user cannot decrypt fails with another error, and is left alone.
  const errors = results.map((result): unknown => result.status === 'rejected' && result.reason);
  return names
    .filter((name) =>
      errors.some((each) => each instanceof StoreError && each.kind === 'malformed' && each.path === name),
    )
    .map((name) => documentPath(at.directory, name));
}

/** The operation files that are empty or are not YAML. One that only fails the schema may be a later release's. */
async function damagedOperations({ files, directory }: BundleFiles): Promise<string[]> {
  const found: string[] = [];
  for (const name of (await files.list(join(directory, 'operations'))).filter(isDocumentName)) {
    const path = join(directory, 'operations', name);
    const { errors, contents } = parseDocument(new TextDecoder().decode(await files.read(path)));
    if (errors.length > 0 || !isMap(contents)) found.push(path);
  }
  return found;
}
