import { asWritten, type BundleDocument, BundleError, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { StoreError } from '../error.ts';
import { BUNDLE_FILE, isBundleFile, isRecordFile } from '../key-files.ts';
import { backupFingerprint, bundleDigest } from './clusters.ts';
import type { SecretObject } from './file-secrets.ts';
import { receiptsOf, type SecretData, storedReceipts, unexportedIn } from './key-hold.ts';
import { openPlainBundle } from './plain-bundle.ts';

/**
 * The annotation on the recovery Secret that lists the digests of the bundles that Ichor has replaced, newest first.
 */
export const REPLACED_ANNOTATION = 'ichor.maesh.dev/replaced-bundles';

/**
 * How the bundle Secret relates to the recovery Secret.
 * - `current`: it holds the same bundle, or Ichor has never changed the keys.
 * - `reverted`: it holds a superseded bundle, or an unknown one while the recovery Secret may be the only copy of a key.
 * - `unusable`: it is missing or invalid.
 * - `newer`: it holds an unknown bundle, which is taken for the user's replacement.
 */
export type SecretStanding = 'current' | 'reverted' | 'unusable' | 'newer';

/** The two Secrets that hold a cluster's bundle and rotation records, and the authoritative keys. */
export interface KeyCopies {
  readonly secret: SecretObject | undefined;
  readonly recovery: SecretObject | undefined;
  readonly standing: SecretStanding;
  /** The bundle and the files beside it, from the authoritative copy. */
  readonly keys: SecretData;
  readonly receipts: readonly string[];
  /** Digests of the bundles that `keys` supersedes. */
  readonly replaced: readonly string[];
}

/** Decides which copy of the keys is authoritative. Every reader of the store uses this, so none sees reverted keys. */
export async function compareCopies(
  secret: SecretObject | undefined,
  recovery: SecretObject | undefined,
): Promise<KeyCopies> {
  const [own, kept] = [keysIn(secret), keysIn(recovery)];
  const replaced: readonly string[] = recovery?.metadata.annotations?.[REPLACED_ANNOTATION]?.match(/\w+/g) ?? [];
  const keptBundle = kept[BUNDLE_FILE];
  // Until Ichor first replaces the bundle, count it as exported, because the user has the file that they registered.
  const registered = replaced.length === 0 ? bundleOnly(keptBundle === undefined ? own : kept) : {};
  const receipts = storedReceipts(recovery) ?? storedReceipts(secret) ?? receiptsOf(registered);
  const common = { secret, recovery, receipts, replaced };
  // Merge the files of both Secrets, because a tool that overwrites the bundle Secret drops its rotation records.
  const current: KeyCopies = { ...common, standing: 'current', keys: { ...own, ...kept } };
  if (keptBundle === undefined || own[BUNDLE_FILE] === keptBundle) return current;

  const [ownBundle, recoveredBundle] = await Promise.all([bundleIn(own), bundleIn(kept)]);
  if (ownBundle === undefined) return { ...common, standing: 'unusable', keys: kept };
  const digest = bundleDigest(ownBundle);
  if (recoveredBundle !== undefined && digest === bundleDigest(recoveredBundle)) return current;
  const isSuperseded = digestsOf(ownBundle).some((each) => replaced.includes(each));
  const isOnlyCopy = Object.keys(kept).some(isRecordFile) || unexportedIn(kept, receipts).length > 0;
  if (!isSuperseded && !isOnlyCopy) return { ...common, standing: 'newer', keys: own };
  return { ...common, standing: 'reverted', keys: kept, replaced: isSuperseded ? replaced : [digest, ...replaced] };
}

/** The bundle and the files beside it. Credentials and the user's own entries are left out. */
export function keysIn(secret: Pick<SecretObject, 'data'> | undefined): SecretData {
  return Object.fromEntries(Object.entries(secret?.data ?? {}).filter(([name]) => isBundleFile(name)));
}

export function bundleOnly({ [BUNDLE_FILE]: bundle }: SecretData): SecretData {
  return bundle === undefined ? {} : { [BUNDLE_FILE]: bundle };
}

/** The bundle among these files, if it is valid. */
export async function bundleIn(data: SecretData): Promise<SecretsBundle | undefined> {
  return (await documentIn(data))?.bundle;
}

/** The bundle among these files together with its text, if it is valid. */
export async function documentIn(data: SecretData): Promise<BundleDocument | undefined> {
  try {
    return await openPlainBundle(Buffer.from(data[BUNDLE_FILE] ?? '', 'base64'), { path: BUNDLE_FILE });
  } catch (error) {
    if (error instanceof BundleError || error instanceof StoreError) return undefined;
    throw error;
  }
}

/** The digests of a bundle, including the one that earlier releases stored, which leaves out the join secrets. */
export function digestsOf(bundle: SecretsBundle): string[] {
  const forms = [bundle, asWritten(bundle)];
  return [...new Set(forms.flatMap((each) => [bundleDigest(each), backupFingerprint(each).slice(0, 16)]))];
}
