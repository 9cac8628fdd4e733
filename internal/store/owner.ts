import { TARGETS } from '../../api/v1alpha1/index.ts';
import { type BundleDocument, type SecretsBundle, secretFingerprints } from '../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../pkg/machineconfig/index.ts';
import { type History, mergeChanges, type Values } from '../rotation/history/changes.ts';
import { relation } from '../rotation/history/order.ts';
import type { Attachments } from './attachments.ts';
import { readHistory, updateHistory } from './cluster-history.ts';
import { type DocumentStore, documentsIn, ENCRYPTION_PATCH_DOCUMENT as PATCH } from './documents.ts';
import { keysInPatch } from './patch-choice.ts';
import { readExport } from './read-export.ts';
import { addRetiredKeys, bundleEncryptionKeys, readRetiredKeys } from './retired-keys.ts';

/** Records that a store's files belong to this bundle. `cluster` is the UID of its TalosCluster. */
export function recordOwner(store: DocumentStore, bundle: SecretsBundle, cluster?: string): Promise<void> {
  const secrets = secretFingerprints(bundle);
  return updateHistory(store, ({ owner }) => ({ owner: { ...owner, secrets, ...(cluster && { cluster }) } }));
}

/**
 * Whether a bundle belongs to the cluster whose secrets had the fingerprints in `owner`: they share a secret, or the
 * history links them. `documents` are the files embedded in the bundle file. Those from an earlier release have no
 * history, so it also counts if they list that cluster's encryption key as retired.
 */
export async function isConnected(
  owner: Values,
  changes: History,
  bundle: SecretsBundle,
  documents: Attachments,
): Promise<boolean> {
  const attached = documentsIn(new Map(documents));
  const history = mergeChanges(changes, (await readHistory(attached)).changes);
  const own = secretFingerprints(bundle);
  const isRelated = TARGETS.some((target) => {
    const [theirs, ours] = [owner[target], own[target]];
    return theirs && ours && relation(history, target, theirs, ours) !== 'unknown';
  });
  return (
    isRelated || (await readRetiredKeys(attached)).some((key) => cipherFingerprint(key) === owner['etcd-encryption'])
  );
}

/**
 * Wraps a store to hide an `encryption-patch.yaml` that belongs to another cluster, as after a cluster is recreated
 * with the same store. The patch reappears if its own bundle is restored. If a rotation overwrites the patch first, its
 * keys are kept as retired keys.
 */
export function withOwnPatch(
  store: DocumentStore,
  readBundle: () => Promise<BundleDocument | undefined>,
): DocumentStore {
  async function isForeign(patch: string | undefined): Promise<boolean> {
    const document = patch === undefined ? undefined : await readBundle();
    if (document === undefined) return false;
    const own = bundleEncryptionKeys(document.bundle).map(cipherFingerprint);
    if (keysInPatch(patch).some((key) => own.includes(cipherFingerprint(key)))) return false;
    const { owner, changes } = await readHistory(store);
    const { documents } = await readExport(document);
    return owner !== undefined && !(await isConnected(owner.secrets, changes, document.bundle, documents));
  }
  async function changePatch(write: () => Promise<void>): Promise<void> {
    const [patch, document] = [await store.readDocument(PATCH), await readBundle()];
    if (await isForeign(patch)) await addRetiredKeys(store, keysInPatch(patch));
    await write();
    if (document !== undefined) await recordOwner(store, document.bundle);
  }
  return {
    async readDocument(name) {
      const text = await store.readDocument(name);
      return name === PATCH && (await isForeign(text)) ? undefined : text;
    },
    writeDocument(...write) {
      return write[0] === PATCH ? changePatch(() => store.writeDocument(...write)) : store.writeDocument(...write);
    },
    removeDocument: (name) =>
      name === PATCH ? changePatch(() => store.removeDocument(name)) : store.removeDocument(name),
    async listDocuments() {
      const names = await store.listDocuments();
      const isHidden = names.includes(PATCH) && (await isForeign(await store.readDocument(PATCH)));
      return names.filter((name) => !isHidden || name !== PATCH);
    },
  };
}
