import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { cipherFingerprint, isLocalKey } from '../../pkg/machineconfig/index.ts';
import { replacementOf } from '../rotation/history/order.ts';
import { readHistory } from './cluster-history.ts';
import { type DocumentStore, ENCRYPTION_PATCH_DOCUMENT } from './documents.ts';
import { bundleEncryptionKeys, DISPLACED, patchRules, type RetiredKey, readReplacedKeys } from './retired-keys.ts';

type Reader = Pick<DocumentStore, 'readDocument'>;

/**
 * Chooses between the encryption patches of an export and a store. A patch loses if the other side has replaced its
 * key, unless the bundle holds that key. Otherwise the export's patch wins. `displaced` lists the keys that only the
 * losing patch has.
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

/** The keys of a patch, as they are retired when another one displaces it. */
export function keysInPatch(text: string | undefined): RetiredKey[] {
  const keys = patchRules(text ?? '').flatMap(({ ciphers }) => ciphers.filter(isLocalKey));
  return keys.map(({ provider, name, secret }) => ({ provider, name, secret, ...DISPLACED }));
}
