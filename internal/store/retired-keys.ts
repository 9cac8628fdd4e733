import { parseAllDocuments } from 'yaml';
import { z } from 'zod';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { LEGACY_KEYS } from '../../pkg/machineconfig/encryption-rules.ts';
import { cipherFingerprint, isLocalKey, layoutFrom } from '../../pkg/machineconfig/index.ts';
import { type EncryptionKey, parseEncryptionKey } from '../../pkg/pki/index.ts';
import { readBackups } from './backup-catalog.ts';
import { type DocumentStore, ENCRYPTION_PATCH_DOCUMENT } from './documents.ts';
import { readTyped, updateTyped } from './typed-document.ts';

/** The encryption keys that were removed from the nodes. Older etcd snapshots need them. */
export const RETIRED_KEYS_DOCUMENT = 'retired-keys.yaml';

const KEPT_KEYS = 8;

/** An encryption key that a rotation replaced. */
export interface RetiredKey extends EncryptionKey {
  readonly retiredAt: string;
  readonly operation: string;
}

const RetiredKeys = z.object({
  keys: z.array(
    z.object({
      provider: z.enum(['secretbox', 'aescbc', 'aesgcm']),
      name: z.string(),
      secret: z.string(),
      retiredAt: z.string(),
      operation: z.string(),
    }),
  ),
});

/** The keys that the bundle and the encryption patch describe the cluster with. After a restore the nodes have others. */
export async function readCurrentKeys(
  store: Pick<DocumentStore, 'readDocument'>,
  bundle: SecretsBundle,
): Promise<EncryptionKey[]> {
  const patch = parseAllDocuments((await store.readDocument(ENCRYPTION_PATCH_DOCUMENT)) ?? '', { schema: 'failsafe' });
  const rules = patch.flatMap((document) => layoutFrom(document.toJS()?.config?.resources, ENCRYPTION_PATCH_DOCUMENT));
  const inBundle = LEGACY_KEYS.flatMap(({ field, provider, name }) => {
    const secret = bundle[field];
    return secret === undefined ? [] : [{ provider, name, secret }];
  });
  return [...inBundle, ...rules.flatMap(({ ciphers }) => ciphers.filter(isLocalKey))];
}

/** Newest first. */
export async function readRetiredKeys(store: Pick<DocumentStore, 'readDocument'>): Promise<RetiredKey[]> {
  return keysIn(await readTyped(store, RETIRED_KEYS_DOCUMENT, RetiredKeys));
}

function keysIn(document: z.infer<typeof RetiredKeys> | undefined): RetiredKey[] {
  return (document?.keys ?? []).map((key) => ({
    ...key,
    ...parseEncryptionKey(key.provider, key.name, key.secret, RETIRED_KEYS_DOCUMENT),
  }));
}

/**
 * Saves keys before they are removed from the nodes. Keeps these, the newest `keep` (default 8), and any that a listed
 * backup needs. The same bytes under two names count once. Idempotent.
 */
export async function retireKeys(
  store: DocumentStore,
  keys: readonly EncryptionKey[],
  {
    now,
    operation,
    keep = KEPT_KEYS,
  }: { readonly now: number; readonly operation: string; readonly keep?: number | undefined },
): Promise<void> {
  await updateRetiredKeys(store, async (before) => {
    const added = keys
      .filter((key, index) => keys.findIndex((other) => isSame(other, key)) === index)
      .filter((key) => !before.some((other) => isSame(other, key) && other.operation === operation))
      .map(({ provider, name, secret }) => ({
        provider,
        name,
        secret,
        retiredAt: new Date(now).toISOString(),
        operation,
      }));
    if (added.length === 0) return undefined;

    const all = [...added, ...before.filter((key) => !added.some((other) => isSame(other, key)))];
    const kept = new Set([
      ...keys.map(cipherFingerprint),
      ...[...new Set(all.map(cipherFingerprint))].slice(0, keep),
      ...(await readBackups(store)).flatMap((backup) => backup.keys.map(({ fingerprint }) => fingerprint)),
    ]);
    return all.filter((key) => kept.has(cipherFingerprint(key)));
  });
}

/** Adds keys that were retired elsewhere, and discards none. Idempotent. */
export async function addRetiredKeys(store: DocumentStore, keys: readonly RetiredKey[]): Promise<void> {
  await updateRetiredKeys(store, async (before) => {
    const added = keys.filter((key) => !before.some((other) => isSame(other, key)));
    if (added.length === 0) return undefined;
    return [...before, ...added].sort((a, b) => b.retiredAt.localeCompare(a.retiredAt));
  });
}

function updateRetiredKeys(
  store: DocumentStore,
  change: (before: readonly RetiredKey[]) => Promise<RetiredKey[] | undefined>,
): Promise<void> {
  return updateTyped(store, RETIRED_KEYS_DOCUMENT, RetiredKeys, async (document) => {
    const keys = await change(keysIn(document));
    return keys && { keys: keys.map((key) => ({ ...key, secret: key.secret.expose() })) };
  });
}

function isSame(a: EncryptionKey, b: EncryptionKey): boolean {
  return a.provider === b.provider && a.name === b.name && a.secret.equals(b.secret);
}
