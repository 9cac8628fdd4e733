import { parseAllDocuments } from 'yaml';
import { z } from 'zod';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { LEGACY_KEYS } from '../../pkg/machineconfig/encryption-rules.ts';
import {
  cipherFingerprint,
  cipherLabel,
  type EncryptionLayout,
  IDENTITY,
  isLocalKey,
  layoutFrom,
} from '../../pkg/machineconfig/index.ts';
import { type EncryptionKey, parseEncryptionKey, shortFingerprint } from '../../pkg/pki/index.ts';
import { lossOf } from '../rotation/history/custody.ts';
import { readBackups } from './backup-catalog.ts';
import { type DocumentStore, ENCRYPTION_PATCH_DOCUMENT, isDamagedCopy } from './documents.ts';
import { readTyped, updateTyped } from './typed-document.ts';

/** The encryption keys that were removed from the nodes. Older etcd snapshots need them. */
export const RETIRED_KEYS_DOCUMENT = 'retired-keys.yaml';

type Reader = Pick<DocumentStore, 'readDocument'>;

/** An encryption key that a rotation replaced. */
export interface RetiredKey extends EncryptionKey {
  readonly retiredAt: string;
  readonly operation: string;
}

/**
 * The placeholder operation and date of a key that was retired because its encryption patch was replaced by another.
 */
export const DISPLACED = { operation: ENCRYPTION_PATCH_DOCUMENT, retiredAt: new Date(0).toISOString() } as const;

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
  /**
   * The keys that were last pruned. Stored in the write that removes them, so a resumed rotation still reports them.
   */
  lastPruned: z.object({ operation: z.string(), keys: z.array(z.string()) }).optional(),
});

/** The encryption keys in the bundle and in the encryption patch. After an etcd restore, the nodes have other keys. */
export async function readCurrentKeys(store: Reader, bundle: SecretsBundle): Promise<EncryptionKey[]> {
  return [
    ...bundleEncryptionKeys(bundle),
    ...(await readPatchRules(store)).flatMap(({ ciphers }) => ciphers.filter(isLocalKey)),
  ];
}

/**
 * The etcd encryption rules of a machine config generated from the bundle and, if there is one, the encryption patch.
 */
export async function readCurrentLayout(store: Reader, bundle: SecretsBundle): Promise<EncryptionLayout> {
  const rules = await readPatchRules(store);
  return rules.length > 0 ? rules : [{ resources: ['secrets'], ciphers: [...bundleEncryptionKeys(bundle), IDENTITY] }];
}

async function readPatchRules(store: Reader): Promise<EncryptionLayout> {
  return patchRules((await store.readDocument(ENCRYPTION_PATCH_DOCUMENT)) ?? '');
}

/** The rules in the text of an encryption patch. */
export function patchRules(text: string): EncryptionLayout {
  const patch = parseAllDocuments(text, { schema: 'failsafe' });
  return patch.flatMap((document) => layoutFrom(document.toJS()?.config?.resources, ENCRYPTION_PATCH_DOCUMENT));
}

/** The encryption keys in the fields of a bundle. */
export function bundleEncryptionKeys(bundle: SecretsBundle): EncryptionKey[] {
  return LEGACY_KEYS.flatMap(({ field, provider, name }) => {
    const secret = bundle[field];
    return secret === undefined ? [] : [{ provider, name, secret }];
  });
}

/** Reads the retired encryption keys, newest first. */
export async function readRetiredKeys(store: Reader): Promise<RetiredKey[]> {
  return keysIn(await readTyped(store, RETIRED_KEYS_DOCUMENT, RetiredKeys));
}

/** The keys that a rotation replaced. A backup also saves unknown keys here, and those may be newer than the bundle's. */
export async function readReplacedKeys(store: Reader): Promise<RetiredKey[]> {
  return (await readRetiredKeys(store)).filter(
    ({ operation }) => operation !== DISPLACED.operation && !/^etcd-\d{8}-\d{6}-[0-9a-f]{6}$/.test(operation),
  );
}

function keysIn(document: z.infer<typeof RetiredKeys> | undefined): RetiredKey[] {
  return (document?.keys ?? []).map((key) => ({
    ...key,
    ...parseEncryptionKey(key.provider, key.name, key.secret, RETIRED_KEYS_DOCUMENT),
  }));
}

/** Saves keys before they are removed from the nodes. Idempotent. */
export async function retireKeys(
  store: DocumentStore,
  keys: readonly EncryptionKey[],
  { now, operation }: { readonly now: number; readonly operation: string },
): Promise<void> {
  await updateRetiredKeys(store, (before) => {
    const retiredAt = new Date(now).toISOString();
    const added = keys
      .filter((key, index) => keys.findIndex((other) => isSame(other, key)) === index)
      .filter((key) => !before.some((other) => isSame(other, key) && other.operation === operation))
      .map(({ provider, name, secret }) => ({ provider, name, secret, retiredAt, operation }));
    if (added.length === 0) return undefined;
    return [...added, ...before.filter((key) => !added.some((other) => isSame(other, key)))];
  });
}

/**
 * Discards all keys but the newest `keep`, those that `operation` retired, those that a listed backup needs and those
 * that no export holds. The same bytes under two names count once. Idempotent.
 *
 * @returns a label for each key that this operation has discarded, now or before it was interrupted
 */
export async function pruneRetiredKeys(
  store: DocumentStore & { exportedKeys?(): Promise<readonly string[]> },
  { keep, operation }: { readonly keep: number; readonly operation: string },
): Promise<readonly string[]> {
  // A damaged catalog may list backups that need any of the keys.
  if ((await store.listDocuments()).some(isDamagedCopy)) return [];
  let labels: string[] = [];
  await updateTyped(store, RETIRED_KEYS_DOCUMENT, RetiredKeys, async (document) => {
    const all = keysIn(document);
    const kept = new Set([
      ...lossOf({ keys: all.map(cipherFingerprint) }, [{ keys: (await store.exportedKeys?.()) ?? [] }]).keys,
      ...all.filter((key) => key.operation === operation).map(cipherFingerprint),
      ...[...new Set(all.map(cipherFingerprint))].slice(0, keep),
      ...(await readBackups(store)).flatMap((backup) => backup.keys.map(({ fingerprint }) => fingerprint)),
    ]);
    const pruned = all.filter((key) => !kept.has(cipherFingerprint(key)));
    labels = [
      ...(document?.lastPruned?.operation === operation ? document.lastPruned.keys : []),
      ...pruned.map(
        (key) => `${cipherLabel(key)} (${shortFingerprint(cipherFingerprint(key))}, retired ${key.retiredAt})`,
      ),
    ];
    if (pruned.length === 0) return undefined;
    return { keys: all.filter((key) => !pruned.includes(key)).map(stored), lastPruned: { operation, keys: labels } };
  });
  return labels;
}

/** Adds keys that were retired elsewhere, and discards none. Idempotent. */
export async function addRetiredKeys(store: DocumentStore, keys: readonly RetiredKey[]): Promise<void> {
  await updateRetiredKeys(store, (before) => {
    const added = keys.filter(
      (key, index) => ![...before, ...keys.slice(0, index)].some((other) => isSame(other, key)),
    );
    if (added.length === 0) return undefined;
    return [...before, ...added].sort((a, b) => b.retiredAt.localeCompare(a.retiredAt));
  });
}

function updateRetiredKeys(
  store: DocumentStore,
  change: (before: readonly RetiredKey[]) => RetiredKey[] | undefined,
): Promise<void> {
  return updateTyped(store, RETIRED_KEYS_DOCUMENT, RetiredKeys, (document) => {
    const keys = change(keysIn(document));
    return keys && { ...document, keys: keys.map(stored) };
  });
}

function stored(key: RetiredKey): z.infer<typeof RetiredKeys>['keys'][number] {
  return { ...key, secret: key.secret.expose() };
}

function isSame(a: EncryptionKey, b: EncryptionKey): boolean {
  return a.provider === b.provider && a.name === b.name && a.secret.equals(b.secret);
}
