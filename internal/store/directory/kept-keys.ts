import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { type BundleDocument, backupKey, differingTargets, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import type { Values } from '../../rotation/history/changes.ts';
import { lossOf } from '../../rotation/history/custody.ts';
import { readBackupKeys, retireBackupKey } from '../backup-keys.ts';
import { readBundleValues } from '../changes.ts';
import { changedMeanwhile, documentsIn } from '../documents.ts';
import { removeFile, replaceUserFile } from '../files/atomic-file.ts';
import { type BundleFiles, bundlePath, openAt, unsettledBundles } from '../files/bundle-files.ts';
import { isEncrypted } from '../files/document-files.ts';
import { copyPath, copyPaths, hasCopy, writeCopy } from '../files/unexported-files.ts';
import { historyForExport } from '../outdated-bundle.ts';
import { addRetiredKeys, bundleEncryptionKeys, DISPLACED, readRetiredKeys } from '../retired-keys.ts';
import type { ClusterStore, KeptKeys, UnexportedCopy } from '../store.ts';
import { encryptionKind, protectionOf, readLastExport, writeLastExport } from './last-export.ts';

/** What the kept keys need from their directory. */
export interface Keeping {
  readonly store: ClusterStore;
  readonly at: BundleFiles;
  readonly home: KeptKeys['home'];
  /** Runs a write under the write lock, once git ignores the store's files. */
  readonly write: (work: () => Promise<void>) => Promise<void>;
  readonly withBundle: KeptKeys['withBundle'];
}

/** The keys that a directory keeps in case its owner's tools write an old bundle back. */
export function keptKeys(keeping: Keeping): KeptKeys {
  const { store, at, home, write, withBundle } = keeping;
  const path = bundlePath(at);
  return {
    bundlePath: path,
    home,
    withBundle,
    copies: () => describeCopies(keeping),
    follow: () => follow(keeping),
    async lastExport() {
      const last = await readLastExport(at);
      const bundle = last && (await store.readBundle().catch(() => undefined))?.bundle;
      return last && { ...last, isCovered: bundle !== undefined && (await covers(store, bundle, last.secrets)) };
    },
    async recordExport(to, document) {
      const [own, last] = [copyPath(at.directory, document.bundle), await readLastExport(at)];
      // The export of an unknown bundle must not make the directory forget where its own keys went.
      if (last && !(await copyPaths(at)).includes(own) && !(await covers(store, document.bundle, last.secrets))) return;
      const record = {
        path: to,
        secrets: await valuesOf(document.bundle),
        protection: await protectionOf(document),
        kind: encryptionKind(await document.write(), path),
      };
      await write(async () => {
        await writeLastExport(at, record);
        await removeFile(at.files, own);
      });
    },
    restoreBundle: (seen, bytes) =>
      write(async () => {
        if (Buffer.compare((await at.files.read(path)) ?? seen, seen) !== 0) throw changedMeanwhile(path);
        await replaceUserFile(at, path, bytes);
      }),
  };
}

/** Whether the bundle continues none of the copies, and no export. It may then be older than the whole history. */
export async function isUnknownBundle(kept: KeptKeys): Promise<boolean> {
  const copies = await kept.copies();
  return (
    copies.length > 0 && copies.every(({ state }) => state === 'other-keys') && !(await kept.lastExport())?.isCovered
  );
}

async function describeCopies({ store, at }: Keeping): Promise<UnexportedCopy[]> {
  const copies: UnexportedCopy[] = [];
  for (const path of await copyPaths(at)) {
    const bytes = await at.files.read(path);
    if (bytes === undefined) continue;
    const document = await store.readBundle().catch(() => undefined);
    const isOwn = document !== undefined && path === copyPath(at.directory, document.bundle);
    const isCovered = isOwn || (document && (await openCovered({ store, at }, path, document.bundle))) !== undefined;
    const isAlike = isOwn && (!document.encrypted || (await hasCopy(at, document)));
    copies.push({
      path,
      encrypted: isEncrypted(bytes, path),
      state: isAlike ? 'current' : isCovered ? 'behind' : 'other-keys',
    });
  }
  return copies;
}

/** See {@link KeptKeys.follow}. The new copy is written, and the old keys are retired, before a copy is removed. */
async function follow(keeping: Keeping): Promise<boolean> {
  const { store, at, write } = keeping;
  const document = await store.readBundle();
  const { bundle } = document;
  const [own, paths] = [copyPath(at.directory, bundle), await copyPaths(at)];
  const replaced: BundleDocument[] = [];
  for (const path of paths.filter((each) => each !== own)) {
    const copy = await openCovered(keeping, path, bundle);
    if (copy !== undefined) replaced.push(copy);
  }
  const isDue = paths.includes(own) || replaced.length > 0 || (await lacksExport(keeping, document));
  const isChanged = isDue && !(await hasCopy(at, document));
  if (isChanged) await write(async () => writeCopy(at, bundle, await document.write()));
  for (const copy of replaced) {
    await retireKeysOf(store, copy.bundle, bundle);
    await write(() => removeFile(at.files, copy.path));
  }
  return isChanged;
}

/**
 * Whether a bundle without a copy needs one: an earlier release has just replaced it, or its recipients have changed
 * since the export, so that a restore from there would bring the old ones back.
 */
async function lacksExport({ at }: Keeping, document: BundleDocument): Promise<boolean> {
  const [last, values] = [await readLastExport(at), await valuesOf(document.bundle)];
  if (last !== undefined && TARGETS.every((target) => last.secrets[target] === values[target]))
    return document.encrypted && last.protection !== (await protectionOf(document));
  return (await unsettledBundles(at)).some((each) => differingTargets(each, document.bundle).length > 0);
}

/** Opens a copy, if the bundle covers it. One that does not open may hold anything. */
async function openCovered(
  { store, at }: Pick<Keeping, 'store' | 'at'>,
  path: string,
  bundle: SecretsBundle,
): Promise<BundleDocument | undefined> {
  const copy = await openAt(at, path).catch(() => undefined);
  return copy && (await covers(store, bundle, await valuesOf(copy.bundle))) ? copy : undefined;
}

/** Whether each of these secrets is in the bundle, or out of use according to the history. */
async function covers(store: ClusterStore, bundle: SecretsBundle, secrets: Values): Promise<boolean> {
  return lossOf({ secrets }, [{ secrets: await valuesOf(bundle) }], await historyForExport(store)).live.length === 0;
}

function valuesOf(bundle: SecretsBundle): Promise<Values> {
  return readBundleValues(documentsIn(new Map()), bundle);
}

/** Retires the keys that backups may need. A rotation has done so, unless it ran in another directory. */
async function retireKeysOf(store: ClusterStore, old: SecretsBundle, current: SecretsBundle): Promise<void> {
  const held = [...bundleEncryptionKeys(current), ...(await readRetiredKeys(store))].map(cipherFingerprint);
  const keys = bundleEncryptionKeys(old).filter((key) => !held.includes(cipherFingerprint(key)));
  await addRetiredKeys(
    store,
    keys.map((key) => ({ ...key, ...DISPLACED })),
  );
  if (!(await readBackupKeys(store, current)).some((key) => key.equals(backupKey(old))))
    await retireBackupKey(store, old);
}
