import { randomBytes } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import type { TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import { StoreError } from '../error.ts';
import { type BundleCache, type BundleFiles, readBundleFile } from '../files/bundle-files.ts';
import { BUNDLE_FILE, isBundleFile } from '../key-files.ts';
import { getCluster } from './clusters.ts';
import { checkStored, fileSecrets, type SecretObject } from './file-secrets.ts';
import { bundleOnly, compareCopies, type KeyCopies, keysIn } from './key-copies.ts';
import { hasMetadata, holdFor, receiptsOf, type SecretData, storedReceipts } from './key-hold.ts';
import { memoryFiles } from './memory-files.ts';
import { type ObjectName, objectsOf, retryOnConflict, SECRET } from './objects.ts';
import { openPlainBundle } from './plain-bundle.ts';
import { recoverySecret } from './recovery-secret.ts';

/** Runs `work` on a snapshot of the files in the bundle Secret, and stores all its changes in one update. */
export type BundleTransaction = <T>(work: (at: BundleFiles) => Promise<T>) => Promise<T>;

/** The bundle Secret together with its recovery copy. The bundle Secret is never created or deleted here. */
export interface BundleSecret {
  /** Presents the Secret's entries as files, for the code that both stores share. */
  readonly transact: BundleTransaction;
  /** The bundle as it was last read. Makes a call only if it has not been read since the last write. */
  lastBundle(): Promise<BundleDocument>;
  /** Reads the bundle Secret and the recovery Secret. Errors: `missing` if neither Secret exists. */
  read(): Promise<NamedCopies>;
  /**
   * Stores the digests of exported files, and keeps the finalizer on the Secrets only while they hold unexported keys.
   */
  updateHold(receipts: readonly string[]): Promise<void>;
  /**
   * Makes the bundle in the bundle Secret, the one in the recovery Secret, or a third one authoritative. Returns the name
   * of the Secret that the overwritten keys were moved to, if any.
   */
  prefer(copy: 'secret' | 'recovery' | BundleDocument, seen: NamedCopies): Promise<string | undefined>;
}

export interface NamedCopies extends KeyCopies {
  /** The name of the bundle Secret. */
  readonly name: string;
}

export function bundleSecret(client: KubeClient, cluster: ObjectName, secretName: () => Promise<string>): BundleSecret {
  const secrets = objectsOf<SecretObject>(client, SECRET, cluster.namespace);
  const archive = fileSecrets(client, cluster, 'archive');
  const recovery = recoverySecret(client, cluster);
  const cache: BundleCache = { documents: new Map(), record: undefined };
  const uniqueName = (): string => randomBytes(8).toString('hex');
  const pathOf = (name: string): string => `Secret ${cluster.namespace}/${name}`;
  const notFound = (name: string): StoreError =>
    new StoreError('missing', pathOf(name), 'not found. Create or restore it; Ichor never generates a bundle');
  let last: { readonly versions: string; readonly copies: KeyCopies } | undefined;

  /**
   * Reads the recovery Secret. A user who may read only the bundle Secret continues without it, unless the controller
   * has reported that the bundle Secret was reverted.
   */
  async function readRecovery(): Promise<SecretObject | undefined> {
    try {
      return await recovery.read();
    } catch (error) {
      if (isKubeError(error, 'forbidden') && !isReportedReverted(await getCluster(client, cluster))) return undefined;
      throw error;
    }
  }

  async function read(): Promise<NamedCopies> {
    const name = await secretName();
    const both = await Promise.all([secrets.get(name), readRecovery()]);
    if (both.every((each) => each === undefined)) throw notFound(name);
    const versions = both.map((each) => each && each.metadata.uid + each.metadata.resourceVersion).join();
    if (last?.versions !== versions) last = { versions, copies: await compareCopies(...both) };
    return { ...last.copies, name };
  }

  /** Brings the bundle Secret in line with keys that are already safe in the recovery Secret. */
  async function mirror(seen: NamedCopies, keys: SecretData): Promise<void> {
    let { secret } = seen;
    await retryOnConflict(async () => {
      if (secret === undefined) return;
      const version = secret;
      const metadata = holdFor(version, keys, seen.receipts);
      try {
        await secrets.patch(version, { metadata, data: changes(keysIn(version), keys) });
      } catch (error) {
        if (!isKubeError(error, 'conflict', 'not-found')) throw error;
        // A GitOps tool changed the Secret first. Read both Secrets again, so that another writer's newer keys are not
        // overwritten.
        const now = await read();
        secret = Object.keys(changes(keysIn(now.recovery), keys)).length === 0 ? now.secret : undefined;
        if (secret !== undefined) throw error;
      }
    });
  }

  async function commit(copies: NamedCopies, before: SecretData, after: SecretData): Promise<void> {
    const { name, secret } = copies;
    const changed = Object.entries(changes(before, after));
    if (changed.length === 0) return;
    last = undefined;
    if (secret?.immutable)
      throw new StoreError('read-only', pathOf(name), 'is immutable. Recreate it without "immutable: true"');
    if (changed.some(([key]) => isBundleFile(key))) {
      const keys = keysIn({ data: after });
      await recovery.write(copies, keys, name);
      return mirror(copies, keys);
    }
    if (secret === undefined) throw notFound(name);
    const data = Object.fromEntries(changed);
    await secrets.patch(secret, { data });
    checkStored(pathOf(name), await secrets.get(name), data);
  }

  function filesOf(name: string, data: SecretData): { at: BundleFiles; contents: Map<string, Uint8Array> } {
    const directory = pathOf(name);
    const contents = new Map<string, Uint8Array>(
      Object.entries(data).map(([key, value]) => [join(directory, key), Buffer.from(value, 'base64')]),
    );
    const files = memoryFiles(contents);
    return { at: { files, directory, uniqueName, cache, credentials: {}, open: openPlainBundle }, contents };
  }

  const transact: BundleTransaction = (work) =>
    retryOnConflict(async () => {
      const copies = await read();
      const others = Object.entries(copies.secret?.data ?? {}).filter(([key]) => !isBundleFile(key));
      const before = { ...Object.fromEntries(others), ...copies.keys };
      const { at, contents } = filesOf(copies.name, before);
      const result = await work(at);
      const after: Record<string, string> = {};
      for (const [path, bytes] of contents) {
        if (dirname(path) === at.directory) after[basename(path)] = Buffer.from(bytes).toString('base64');
        // Write an archived bundle to its own Secret now, before the update below removes it from the bundle Secret.
        else await archive.write(basename(path), bytes);
      }
      await commit(copies, before, after);
      return result;
    });

  return {
    transact,
    async lastBundle() {
      const { keys } = last?.copies ?? (await read());
      return readBundleFile(filesOf(await secretName(), bundleOnly(keys)).at);
    },
    read,
    updateHold: (added) =>
      retryOnConflict(async () => {
        const copies = await read();
        const { secret, keys } = copies;
        // A Secret whose keys Ichor has never changed stays exactly as the user wrote it.
        if (copies.recovery === undefined && storedReceipts(secret) === undefined) return;
        const receipts = [...copies.receipts, ...receiptsOf(keys).filter((each) => added.includes(each))];
        // Update the recovery Secret last. Without its finalizer it may disappear, and with it the authoritative keys.
        const metadata = holdFor(secret, keys, receipts);
        if (secret !== undefined && !hasMetadata(secret, metadata)) await secrets.patch(secret, { metadata });
        await recovery.updateHold({ ...copies, receipts });
      }),
    async prefer(copy, seen) {
      if (copy === 'recovery') {
        await recovery.write(seen, keysIn(seen.recovery), seen.name);
        return undefined;
      }
      const keys =
        copy === 'secret'
          ? bundleOnly(keysIn(seen.secret))
          : { [BUNDLE_FILE]: Buffer.from(copy.expose()).toString('base64') };
      if (keys[BUNDLE_FILE] === undefined) throw notFound(seen.name);
      const movedTo = await recovery.setAside(seen);
      const adopted = { ...seen, receipts: [...receiptsOf(keys), ...seen.receipts] };
      await recovery.write(adopted, keys, seen.name);
      await mirror(adopted, keys);
      return movedTo;
    },
  };
}

/** The merge patch from one set of files to another. */
function changes(from: SecretData, to: SecretData): Record<string, string | null> {
  const names = Object.keys({ ...from, ...to }).filter((name) => from[name] !== to[name]);
  return Object.fromEntries(names.map((name) => [name, to[name] ?? null]));
}

function isReportedReverted(cluster: TalosCluster | undefined): boolean {
  return cluster?.status?.conditions.some(({ reason }) => reason === 'SecretReverted') ?? false;
}
