import { TARGETS } from '../../api/v1alpha1/index.ts';
import { type BundleDocument, type SecretsBundle, secretFingerprints } from '../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../pkg/machineconfig/index.ts';
import { type History, mergeChanges, type Values } from '../rotation/history/changes.ts';
import { isOlderThanAny, relation, replacementOf } from '../rotation/history/order.ts';
import { ciphersOf } from '../rotation/keys/adopt.ts';
import type { Attachments } from './attachments.ts';
import { readHistory, updateHistory } from './cluster-history.ts';
import { type DocumentStore, documentsIn, ENCRYPTION_PATCH_DOCUMENT as PATCH } from './documents.ts';
import { keysInPatch } from './patch-choice.ts';
import { readExport } from './read-export.ts';
import {
  addRetiredKeys,
  bundleEncryptionKeys,
  patchRules,
  RETIRED_KEYS_DOCUMENT,
  readRetiredKeys,
} from './retired-keys.ts';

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
 * with the same store, or that is older than the bundle, as after a git pull. The patch reappears if its own bundle is
 * restored. The keys of an older patch read as retired keys, and those of both are retired before it is overwritten.
 */
export function withOwnPatch(
  store: DocumentStore,
  readBundle: () => Promise<BundleDocument | undefined>,
  readTracked?: () => Promise<History>,
): DocumentStore {
  async function whyHidden(patch: string | undefined): Promise<'older' | 'foreign' | undefined> {
    const document = patch === undefined ? undefined : await readBundle();
    if (patch === undefined || document === undefined) return undefined;
    const own = bundleEncryptionKeys(document.bundle).map(cipherFingerprint);
    if (keysInPatch(patch).some((key) => own.includes(cipherFingerprint(key)))) return undefined;
    const { owner, changes } = await readHistory(store);
    const history = mergeChanges(changes, (await readTracked?.()) ?? []);
    const [writer = ''] = ciphersOf(patchRules(patch)).map(cipherFingerprint);
    const isReplaced = readTracked && replacementOf(history, 'etcd-encryption', writer)?.outcome === 'completed';
    if (isReplaced && isOlderThanAny(history, 'etcd-encryption', writer, own)) return 'older';
    const { documents } = await readExport(document);
    return owner && !(await isConnected(owner.secrets, history, document.bundle, documents)) ? 'foreign' : undefined;
  }
  /** Adds the keys of an older patch to the retired keys of `target`. */
  async function retireOlder(target: DocumentStore): Promise<void> {
    const patch = readTracked && (await store.readDocument(PATCH));
    if ((await whyHidden(patch)) === 'older') await addRetiredKeys(target, keysInPatch(patch));
  }
  async function changePatch(write: () => Promise<void>): Promise<void> {
    const [patch, document] = [await store.readDocument(PATCH), await readBundle()];
    if (await whyHidden(patch)) await addRetiredKeys(store, keysInPatch(patch));
    await write();
    if (document !== undefined) await recordOwner(store, document.bundle);
  }
  return {
    async readDocument(name) {
      const text = await store.readDocument(name);
      if (name !== RETIRED_KEYS_DOCUMENT) return name === PATCH && (await whyHidden(text)) ? undefined : text;
      const draft = documentsIn(new Map(text === undefined ? [] : [[name, text]]));
      await retireOlder(draft);
      return draft.readDocument(name);
    },
    async writeDocument(...write) {
      if (write[0] === RETIRED_KEYS_DOCUMENT) await retireOlder(store);
      return write[0] === PATCH ? changePatch(() => store.writeDocument(...write)) : store.writeDocument(...write);
    },
    removeDocument: (name) =>
      name === PATCH ? changePatch(() => store.removeDocument(name)) : store.removeDocument(name),
    async listDocuments() {
      const names = await store.listDocuments();
      const isHidden = names.includes(PATCH) && (await whyHidden(await store.readDocument(PATCH)));
      return names.filter((name) => !isHidden || name !== PATCH);
    },
  };
}
