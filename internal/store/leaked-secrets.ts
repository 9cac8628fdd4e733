import { isDeepStrictEqual } from 'node:util';
import { parseDocument } from 'yaml';
import { z } from 'zod';
import { isAtLeast, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { type LeakedSecret, LeakedSecrets, MAX_LEAKED_SECRETS } from '../../api/v1alpha1/leaked-secrets.ts';
import { replacementsOf } from '../rotation/history/changes.ts';
import { recordedValue } from '../rotation/history/revival.ts';
import { mergeLeaks } from '../rotation/leaks.ts';
import type { DocumentStore } from './documents.ts';
import type { ClusterStore } from './store.ts';
import { readTyped, updateTyped } from './typed-document.ts';

/** The fingerprints of the secrets that have leaked. The list grows until it is full, and then drops its oldest entries. */
export const LEAKED_SECRETS_DOCUMENT = 'leaked-secrets.yaml';

const Document = z.object({ secrets: LeakedSecrets });

/** Holds a leak response's entries of the list in a cluster directory, where git tracks only the operation. */
export const LEAKED_ANNOTATION = 'ichor.maesh.dev/leaked-secrets';

type Reader = Pick<DocumentStore, 'readDocument'> & Partial<Pick<ClusterStore, 'directory' | 'listOperations'>>;

/** Reads the leaked secrets, oldest first, from the list and from a directory's operations. Errors: `malformed`. */
export async function readLeaks(store: Reader): Promise<LeakedSecret[]> {
  const listed = (await readTyped(store, LEAKED_SECRETS_DOCUMENT, Document))?.secrets ?? [];
  const operations = store.directory === undefined ? undefined : await store.listOperations?.();
  return mergeLeaks(listed, operations?.flatMap(leaksIn) ?? []);
}

/**
 * Whether the cluster has had a leak. A new import or a clone may have no list, so a caller that can reach the cluster
 * passes `askCluster`.
 */
export async function hasHadLeak(store: Reader, askCluster?: () => Promise<readonly LeakedSecret[]>): Promise<boolean> {
  return (await readLeaks(store)).length > 0 || ((await askCluster?.()) ?? []).length > 0;
}

/** The entries that an operation carries. Those that it has replaced are revoked. */
export function leaksIn(operation: TalosOperation): LeakedSecret[] {
  const text = operation.metadata.annotations[LEAKED_ANNOTATION];
  const entries = text === undefined ? [] : (LeakedSecrets.safeParse(parseDocument(text).toJS()).data ?? []);
  const replaced = isAtLeast(operation.status.stage, 'Issuing') ? replacementsOf(operation) : [];
  return entries.map((entry) =>
    replaced.some((each) => each.target === entry.target && each.new !== recordedValue(entry))
      ? { ...entry, revoked: true }
      : entry,
  );
}

/** Merges entries into the stored list. Idempotent, and needs no lock. */
export async function addLeaks(store: DocumentStore, entries: readonly LeakedSecret[]): Promise<void> {
  if (entries.length === 0) return;
  await updateTyped(store, LEAKED_SECRETS_DOCUMENT, Document, (present) => {
    const secrets = present?.secrets ?? [];
    // A full list must not stop the response to the next leak.
    const merged = mergeLeaks(secrets, entries).slice(-MAX_LEAKED_SECRETS);
    return isDeepStrictEqual(merged, secrets) ? undefined : Document.parse({ secrets: merged });
  });
}
