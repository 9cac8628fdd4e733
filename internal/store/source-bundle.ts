import { z } from 'zod';
import { KeptOptions, TARGETS, type TalosOperation, type Target } from '../../api/v1alpha1/index.ts';
import {
  bundleFromParts,
  differingTargets,
  hasFingerprint,
  type SecretsBundle,
  secretsFingerprint,
} from '../../pkg/bundle/index.ts';
import type { DocumentStore } from './documents.ts';
import { StoreError } from './error.ts';
import { openPlainBundle } from './kubernetes/plain-bundle.ts';
import { readTyped, writeTyped } from './typed-document.ts';

type Reader = Pick<DocumentStore, 'readDocument'>;

const COPY = /^source-[0-9a-f]{16}\.yaml$/;
const PARTIAL_DOCUMENT = 'partial-rotation.yaml';

/** The targets that remain after a rotation installed only some secrets of a `--to` bundle. It holds no secrets. */
const PartialRotation = z.object({
  source: z.string(),
  fingerprint: z.string(),
  remaining: z.array(z.enum(TARGETS)),
  /** The fingerprint of the cluster's bundle when the partial rotation ended. */
  bundle: z.string(),
});
export type PartialRotation = z.infer<typeof PartialRotation>;

/**
 * The stored form of a partial rotation. After an abort or without a `--to` bundle, it holds only the options for the
 * next rotation.
 */
const Document = PartialRotation.partial()
  .required({ bundle: true })
  .extend({
    ...KeptOptions.shape,
    /** The targets whose secret from the `--to` bundle was temporarily replaced, and may be installed again. */
    setAside: z.array(z.enum(TARGETS)).optional(),
  });

function copyOf(fingerprint: string): string {
  return `source-${fingerprint.slice(0, 16)}.yaml`;
}

/** Copies the `--to` bundle into the store, so that the operation no longer depends on the original. Idempotent. */
export function saveSourceBundle(store: DocumentStore, bundle: SecretsBundle): Promise<void> {
  const path = copyOf(secretsFingerprint(bundle));
  return store.writeDocument(path, Buffer.from(bundleFromParts(bundle, { path }).expose()).toString('utf8'));
}

/**
 * Reads the store's copy of the `--to` bundle with this fingerprint. Errors: `missing`, `malformed` if the copy holds
 * other secrets, or `BundleError`.
 */
export async function readSourceBundle(store: Reader, fingerprint: string): Promise<SecretsBundle> {
  const path = copyOf(fingerprint);
  const text = await store.readDocument(path);
  if (text === undefined) throw new StoreError('missing', path, 'the copy of the source bundle is missing');
  // Accept only plain text, which is what Ichor saved. Opening a SOPS file would contact the key servers that it names.
  const { bundle } = await openPlainBundle(Buffer.from(text), { path });
  if (hasFingerprint(bundle, fingerprint)) return bundle;
  throw new StoreError('malformed', path, 'does not hold the source bundle that this operation names');
}

/** Removes the stored copies of `--to` bundles that none of these operations needs. */
export async function removeSourceBundles(store: DocumentStore, open: readonly TalosOperation[]): Promise<void> {
  const needed = open.map(({ spec }) => copyOf(spec.rotation?.to?.fingerprint ?? ''));
  for (const name of await store.listDocuments()) {
    if (COPY.test(name) && !needed.includes(name)) await store.removeDocument(name);
  }
}

/** Records the options that the next rotation inherits, and the targets that still differ from the `--to` bundle. */
export async function notePartialRotation(
  store: DocumentStore,
  bundle: SecretsBundle,
  kept: KeptOptions,
  source?: { readonly name: string; readonly bundle: SecretsBundle; readonly rotated: readonly Target[] },
): Promise<void> {
  const remaining = source && differingTargets(bundle, source.bundle);
  if (remaining?.length === 0 || !(kept.to ?? kept.excludeNodes)) return store.removeDocument(PARTIAL_DOCUMENT);
  const aside = source ? [...source.rotated, ...(await readSetAside(store, source.bundle))] : [];
  const setAside = remaining?.filter((target) => aside.includes(target)) ?? [];
  return writeTyped(store, PARTIAL_DOCUMENT, {
    ...(setAside.length > 0 && { setAside }),
    ...(source && { source: source.name, fingerprint: secretsFingerprint(source.bundle), remaining }),
    bundle: secretsFingerprint(bundle),
    ...kept,
  });
}

/** Reads what remains of a partial rotation. `undefined` once the bundle has changed again. */
export async function readPartialRotation(store: Reader, bundle: SecretsBundle): Promise<PartialRotation | undefined> {
  return PartialRotation.safeParse(await readCurrent(store, bundle)).data;
}

/**
 * The `--to` bundle and excluded nodes that the next rotation inherits from a partial or aborted one. Empty once the
 * bundle has changed again.
 */
export async function readKeptOptions(store: Reader, bundle: SecretsBundle): Promise<KeptOptions> {
  const {
    source: name,
    fingerprint,
    to = name && { name, fingerprint },
    excludeNodes,
  } = (await readCurrent(store, bundle)) ?? {};
  return { ...(to && { to }), ...(excludeNodes && { excludeNodes }) };
}

/** The targets whose secret in this `--to` bundle the cluster has used before, and is allowed to use again. */
export async function readSetAside(store: Reader, source: SecretsBundle): Promise<Target[]> {
  const stored = await readTyped(store, PARTIAL_DOCUMENT, Document);
  return (hasFingerprint(source, stored?.fingerprint) && stored?.setAside) || [];
}

/** Whether the store has a partial rotation after which the bundle has changed again. */
export async function isOvertakenPartial(store: Reader, bundle: SecretsBundle): Promise<boolean> {
  return (await store.readDocument(PARTIAL_DOCUMENT)) !== undefined && !(await readCurrent(store, bundle));
}

async function readCurrent(store: Reader, bundle: SecretsBundle): Promise<z.infer<typeof Document> | undefined> {
  const stored = await readTyped(store, PARTIAL_DOCUMENT, Document);
  return hasFingerprint(bundle, stored?.bundle) ? stored : undefined;
}
