import { BundleError } from '../../../pkg/bundle/index.ts';
import type { DocumentStore } from '../documents.ts';
import { StoreError } from '../error.ts';
import { type BundleFiles, resealRecordFile } from '../files/bundle-files.ts';
import { sealedOtherwise } from '../files/document-files.ts';
import { whyOutdated } from '../outdated-bundle.ts';
import type { ClusterStore, KeptKeys } from '../store.ts';
import { isUnknownBundle } from './kept-keys.ts';
import { resealReplacedBundles } from './reseal-bundles.ts';
import { takeBack } from './take-back.ts';

const NOT_FOLLOWED = "the bundle lacks the keys of a rotation, so Ichor's files keep their own encryption";

/**
 * Encrypts the files beside the bundle in the same way as the bundle, including those that were set aside for lack of a
 * key. If the user cannot do that for one file, the others stay usable. An outdated bundle may name a recipient who was
 * removed since, so nothing follows it.
 */
export async function reseal(
  store: ClusterStore & { readonly kept: KeptKeys },
  at: BundleFiles,
  documents: DocumentStore,
  write: <T>(work: () => Promise<T>) => Promise<T>,
): Promise<{ readonly isOutdated: boolean; readonly hasChanged: boolean; readonly warnings: readonly string[] }> {
  const differing = async (): Promise<readonly string[]> => (await ifPossible(sealedOtherwise(at))) ?? [];
  const isOutdated = (await ifPossible(whyOutdated(store))) !== undefined;
  if (isOutdated || (await ifPossible(isUnknownBundle(store.kept))))
    return { isOutdated, hasChanged: false, warnings: (await differing()).length > 0 ? [NOT_FOLLOWED] : [] };

  let hasChanged = false;
  const changed = (): void => {
    hasChanged = true;
  };
  const untaken = (await ifPossible(takeBack(at, documents, write, changed))) ?? [];
  if ((await ifPossible(store.kept.follow())) && (await store.readBundle()).encrypted) changed();
  for (const name of await differing()) {
    const text = await ifPossible(documents.readDocument(name));
    if (text !== undefined) await ifPossible(documents.writeDocument(name, text, { replaces: text }).then(changed));
  }
  if (await ifPossible(write(() => resealRecordFile(at)))) changed();
  const warnings = (await ifPossible(write(() => resealReplacedBundles(at, changed)))) ?? [];
  return { isOutdated, hasChanged, warnings: [...untaken, ...warnings] };
}

/** The result of `work`, or `undefined` if a file cannot be read, decrypted or written. */
function ifPossible<T>(work: Promise<T>): Promise<T | undefined> {
  return work.catch((error: unknown) => {
    if (error instanceof BundleError || error instanceof StoreError) return undefined;
    throw error;
  });
}
