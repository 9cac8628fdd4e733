import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { type LeakedSecret, LeakedSecrets, MAX_LEAKED_SECRETS } from '../../api/v1alpha1/leaked-secrets.ts';
import { mergeLeaks } from '../rotation/leaks.ts';
import type { DocumentStore } from './documents.ts';
import { readTyped, updateTyped } from './typed-document.ts';

/** The fingerprints of the secrets that have leaked. The list grows until it is full, and then drops its oldest entries. */
export const LEAKED_SECRETS_DOCUMENT = 'leaked-secrets.yaml';

const Document = z.object({ secrets: LeakedSecrets });

/** Reads the list of leaked secrets, oldest first. Errors: `malformed`. */
export async function readLeaks(store: Pick<DocumentStore, 'readDocument'>): Promise<LeakedSecret[]> {
  return (await readTyped(store, LEAKED_SECRETS_DOCUMENT, Document))?.secrets ?? [];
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
