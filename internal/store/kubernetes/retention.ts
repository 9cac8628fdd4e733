import { gunzipSync, gzipSync } from 'node:zlib';
import { BundleError, createEnvelope, type Envelope, sealingKey } from '../../../pkg/bundle/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { readBackupKeys } from '../backup-keys.ts';
import { type StoredCompletion, storedCompletionOf, updateHistory } from '../cluster-history.ts';
import { readEvidence } from '../evidence.ts';
import { fileSecrets } from './file-secrets.ts';
import type { KubernetesStore } from './store.ts';

/** The size at which a merged archive of old bundles is full and a new one starts. A Secret's limit is 1 MiB. */
const FULL_BYTES = 512 * 1024;
const MERGED = /^merged-(\d+)\.json\.gz\.age$/;
/** Bounds what a tampered merged archive can make the controller allocate. */
const MAX_PLAIN_BYTES = 64 * 1024 * 1024;
const FULL_PLAIN_BYTES = MAX_PLAIN_BYTES / 8;
/** The scrypt work factor for merged archives. It is low, because the passphrase is a derived key of 256 bits. */
const WORK_FACTOR = 10;
const REMEMBERED_OPERATIONS = 1_000;

/**
 * Keeps the newest `limit` archived bundles in Secrets of their own, and moves each older one into a merged archive.
 * Successive bundles are nearly equal, so they compress well. An archive that cannot be decrypted stays where it is.
 */
export async function mergeOldArchives(client: KubeClient, store: KubernetesStore, limit: number): Promise<void> {
  const archive = fileSecrets(client, store, 'archive');
  const names = await archive.list();
  const old = names.filter((name) => name.startsWith('secrets-')).slice(0, -limit);
  if (old.length === 0) return;
  const { bundle } = await store.readBundle();
  if (sealingKey(bundle) === undefined) return;
  const keys = await readBackupKeys(store, bundle);
  const envelopes = keys.map((key) =>
    createEnvelope(
      { passphrase: Secret.of('passphrase', key.expose()), scryptWorkFactor: WORK_FACTOR },
      { armored: true },
    ),
  );
  const [current] = envelopes;
  let index = Math.max(1, ...names.map((name) => Number(MERGED.exec(name)?.[1] ?? 1)));

  /** The merged archive to add to. One that is full or cannot be decrypted is left alone. */
  async function openMerged(): Promise<{ name: string; stored: Buffer | undefined; bundles: string[] }> {
    for (; ; index += 1) {
      const name = `merged-${index}.json.gz.age`;
      const stored = await archive.read(name);
      if (stored === undefined) return { name, stored, bundles: [] };
      const packed = stored.length < FULL_BYTES ? await openWithAny(envelopes, stored, name) : undefined;
      const plain = packed && gunzipSync(packed, { maxOutputLength: MAX_PLAIN_BYTES });
      if (plain && plain.length < FULL_PLAIN_BYTES) return { name, stored, bundles: JSON.parse(plain.toString()) };
    }
  }

  for (const name of old) {
    const sealed = await archive.read(name);
    const plain = sealed && (await openWithAny(envelopes, sealed, name));
    if (plain === undefined || current === undefined) continue;
    const merged = await openMerged();
    const packed = gzipSync(JSON.stringify([...new Set([...merged.bundles, decodeText(plain)])]));
    // Write only if the archive is unchanged, because another replica may be merging too. The write is read back.
    const condition = merged.stored ? { replaces: merged.stored.toString() } : { create: true };
    await archive.write(merged.name, await current.seal(packed, merged.name), condition);
    await archive.remove(name);
  }
}

async function openWithAny(
  envelopes: readonly Envelope[],
  sealed: Uint8Array,
  path: string,
): Promise<Uint8Array | undefined> {
  for (const envelope of envelopes) {
    try {
      return await envelope.open(sealed, path);
    } catch (error) {
      if (!(error instanceof BundleError)) throw error;
    }
  }
  return undefined;
}

/**
 * Deletes the stored results (`evidence-*.yaml`) of deleted operations that are not among the newest `limit`. Their
 * names stay in the cluster's history, so that a recreated manifest does not run again.
 */
export async function pruneEvidence(store: KubernetesStore, limit: number, existing: readonly string[]): Promise<void> {
  const names = (await store.listDocuments()).flatMap((name) => /^evidence-(.+)\.yaml$/.exec(name)?.[1] ?? []);
  if (names.length <= limit || names.every((name) => existing.includes(name))) return;
  const found: StoredCompletion[] = [];
  for (const name of names) {
    const evidence = await readEvidence(store, name);
    if (evidence?.operation === name) found.push(storedCompletionOf(evidence));
  }
  const old = found
    .sort((a, b) => b.completedAt.localeCompare(a.completedAt))
    .slice(limit)
    .filter(({ operation }) => !existing.includes(operation));
  if (old.length === 0) return;
  await updateHistory(store, ({ completions }) => {
    const earlier = completions.filter(({ operation }) => !old.some((each) => each.operation === operation));
    return { completions: [...old, ...earlier].slice(0, REMEMBERED_OPERATIONS) };
  });
  for (const { operation } of old) await store.removeDocument(`evidence-${operation}.yaml`);
}
