import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { cipherFingerprint, isLocalKey } from '../../pkg/machineconfig/index.ts';
import { replacementOf } from '../rotation/history/order.ts';
import { readHistory } from './cluster-history.ts';
import { type DocumentStore, ENCRYPTION_PATCH_DOCUMENT } from './documents.ts';
import { bundleEncryptionKeys, DISPLACED, patchRules, type RetiredKey, readReplacedKeys } from './retired-keys.ts';

type Reader = Pick<DocumentStore, 'readDocument'>;

/**
 * Chooses between the encryption patches of an export and a store. It prefers a patch whose key has not been replaced,
 * then one whose key the bundle holds, then the one from the export. A patch that meets neither of the first two
 * conditions is never chosen. `displaced` lists the keys that only the discarded patches have.
 */
export async function choosePatch(
  store: Reader,
  source: Reader,
  bundle: SecretsBundle,
): Promise<{ readonly text: string | undefined; readonly displaced: readonly RetiredKey[] }> {
  const own = bundleEncryptionKeys(bundle).map(cipherFingerprint);
  async function candidate(side: Reader, other: Reader): Promise<{ text: string; rank: number }[]> {
    const text = await side.readDocument(ENCRYPTION_PATCH_DOCUMENT);
    if (text === undefined) return [];
    const writers = patchRules(text).flatMap(({ ciphers }) => ciphers.slice(0, 1).map(cipherFingerprint));
    const retired = (await readReplacedKeys(other)).map(cipherFingerprint);
    const { changes } = await readHistory(other);
    const isReplaced = writers.some(
      (each) => retired.includes(each) || replacementOf(changes, 'etcd-encryption', each),
    );
    return [{ text, rank: (isReplaced ? 0 : 2) + (writers.some((each) => own.includes(each)) ? 1 : 0) }];
  }
  const candidates = [...(await candidate(source, store)), ...(await candidate(store, source))];
  const text = candidates.toSorted((a, b) => b.rank - a.rank).find(({ rank }) => rank > 0)?.text;
  const kept = [...own, ...keysInPatch(text).map(cipherFingerprint)];
  const displaced = candidates.flatMap((each) => keysInPatch(each.text));
  return { text, displaced: displaced.filter((key) => !kept.includes(cipherFingerprint(key))) };
}

/** Lists the keys of an encryption patch as retired keys, to keep them when another patch replaces it. */
export function keysInPatch(text: string | undefined): RetiredKey[] {
  const keys = patchRules(text ?? '').flatMap(({ ciphers }) => ciphers.filter(isLocalKey));
  return keys.map(({ provider, name, secret }) => ({ provider, name, secret, ...DISPLACED }));
}
