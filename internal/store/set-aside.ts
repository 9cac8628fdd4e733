// The files that a backup or a leak response has moved out of the way in a cluster directory.
import { basename } from 'node:path';
import { BundleError, type SecretsBundle } from '../../pkg/bundle/index.ts';
import { readBackups } from './backup-catalog.ts';
import { readBackupKeys } from './backup-keys.ts';
import { readAccessBaseline } from './client-evidence.ts';
import { readConfirmedNodes } from './confirmed-nodes.ts';
import { lossWithout } from './dispensable-documents.ts';
import { type DocumentStore, documentsIn, isDamagedCopy, originalName } from './documents.ts';
import { StoreError } from './error.ts';
import { readEvidence } from './evidence.ts';
import { isKeyDocument } from './key-files.ts';
import { readLeaks } from './leaked-secrets.ts';
import { readRepairRecord } from './repair-record.ts';
import { readRetiredKeys } from './retired-keys.ts';
import { readKeptOptions } from './source-bundle.ts';
import type { ClusterStore } from './store.ts';

/** A file that was set aside. It is `locked` if none of this user's keys opens it, which says nothing of its content. */
export type SetAsideFile = { readonly name: string; readonly original: string } & (
  | { readonly state: 'intact'; readonly text: string }
  | { readonly state: 'locked' | 'unusable' }
);

/** Whether an error is about the content of a file, and not about the key that opens it. */
export function isDamage(error: unknown): error is StoreError | BundleError {
  if (error instanceof StoreError) return error.kind === 'malformed';
  return error instanceof BundleError && (error.kind === 'malformed' || error.kind === 'missing');
}

/** The names of the documents that are damaged, among those on which no node depends. */
export async function damagedDocuments(store: DocumentStore, bundle: SecretsBundle): Promise<string[]> {
  const names = await store.listDocuments();
  const results = await Promise.allSettled([
    ...[readLeaks, readBackups, readRetiredKeys, readConfirmedNodes, readRepairRecord].map((read) => read(store)),
    ...[readBackupKeys, readKeptOptions].map((read) => read(store, bundle)),
    readAccessBaseline(store, ''),
    ...names.flatMap((name) => /^evidence-(.+)\.yaml$/.exec(name)?.[1] ?? []).map((name) => readEvidence(store, name)),
  ]);
  const errors = results.map((result): unknown => result.status === 'rejected' && result.reason).filter(isDamage);
  return names.filter((name) => errors.some(({ path }) => basename(path) === name));
}

/** Opens each file that was set aside. Its name does not say why it was. */
export async function readSetAsideFiles(store: DocumentStore, bundle: SecretsBundle): Promise<SetAsideFile[]> {
  const files: SetAsideFile[] = [];
  for (const name of (await store.listDocuments()).filter(isDamagedCopy)) {
    const file = { name, original: originalName(name) };
    try {
      // The record of a rotation that has ended must never come back.
      const text = lossWithout(file.original) && (await store.readDocument(name));
      const isIntact = text && !(await damagedDocuments(documentsIn(new Map([[file.original, text]])), bundle)).length;
      files.push(isIntact ? { ...file, state: 'intact', text } : { ...file, state: 'unusable' });
    } catch (error) {
      if (!(error instanceof BundleError || error instanceof StoreError)) throw error;
      files.push({ ...file, state: isDamage(error) ? 'unusable' : 'locked' });
    }
  }
  return files;
}

/** For each list of keys that is set aside, says so and how to get it back before doing something `again`. */
export async function setAsideKeyNotes(store: ClusterStore, again: string): Promise<string[]> {
  const names = store.directory === undefined ? [] : (await store.listDocuments()).filter(isDamagedCopy);
  return names
    .filter((name) => isKeyDocument(originalName(name)))
    .map(
      (name) =>
        `Ichor continues without documents/${name}, which holds ${lossWithout(originalName(name))}. Keep that file. If you have a key that opens it, run ichor config apply with that key and your current one, and then ${again}`,
    );
}
