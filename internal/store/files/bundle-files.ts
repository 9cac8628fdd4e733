import { basename, join } from 'node:path';
import {
  type BundleCredentials,
  type BundleDocument,
  BundleError,
  type BundleReplacements,
  bundleFingerprint,
  CA_TARGETS,
  caOf,
  decryptFile,
  exportFingerprint,
  joinSecretsOf,
  type openBundle,
  parseRotationRecord,
  type RotationRecord,
  readersOf,
  type SecretsBundle,
  secretsFingerprint,
  targetsOf,
  writeRotationRecord,
} from '../../../pkg/bundle/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { ALL_RECIPIENTS, commandLine } from '../command-line.ts';
import { lossWithout } from '../dispensable-documents.ts';
import { missingBundle, StoreError } from '../error.ts';
import { isRecordFile } from '../key-files.ts';
import { readExport } from '../read-export.ts';
import type { ClusterState } from '../store.ts';
import { removeFile, replaceFile, replaceUserFile, type WriteMeans } from './atomic-file.ts';
import { copyPath, writeCopy } from './unexported-files.ts';

/** The last parsed files and their bytes. A file is parsed again when its bytes change. */
export interface BundleCache {
  readonly documents: Map<string, { readonly bytes: Uint8Array; readonly document: BundleDocument }>;
  record:
    | { readonly bytes: Uint8Array; readonly document: BundleDocument; readonly record: RotationRecord }
    | undefined;
}

/** What is needed to read and write a directory's bundle, rotation record and previous bundle. */
export interface BundleFiles extends WriteMeans {
  /** Set for a cluster directory, which keeps a copy of new keys until they are exported. The controller has its own. */
  readonly keepsCopy?: boolean;
  readonly directory: string;
  /** The bundle's file name. Default: `secrets.yaml`. */
  readonly bundleName?: string;
  /** The credentials that decrypt and encrypt the bundle. */
  readonly credentials: BundleCredentials;
  /** `openBundle`, unless a test opens bundles in another way. */
  readonly open: typeof openBundle;
  /**
   * Caches the last read, because decrypting with a passphrase takes a second and the engine reads every few seconds.
   */
  readonly cache: BundleCache;
}

const PREVIOUS = /^secrets\.previous-[0-9a-f]{12}\.yaml$/;

/** Reads the cluster's bundle. Errors: `missing`; {@link BundleError} if it is damaged or cannot be decrypted. */
export async function readBundleFile(at: BundleFiles): Promise<BundleDocument> {
  const path = bundlePath(at);
  const document = await openAt(at, path);
  if (document !== undefined) return document;
  throw missingBundle(path);
}

/**
 * Reads a consistent set of the bundle, the rotation record and the previous bundle. Reading takes no lock, so all are
 * read again if a write happens in between.
 */
export async function readClusterState(at: BundleFiles): Promise<ClusterState> {
  for (;;) {
    const document = await readBundleFile(at);
    const state = await readBesides(at, document).catch((error: unknown) => ({ error }));
    if ((await readBundleFile(at)) !== document) continue;
    if ('error' in state) throw state.error;
    return state;
  }
}

async function readBesides(at: BundleFiles, document: BundleDocument): Promise<ClusterState> {
  if ((await readExport(document)).hasNewSecrets && !(await at.files.list(at.directory)).some(isRecordFile)) {
    const step = 'ichor cluster import --secrets EXPORT --dir NEW_DIRECTORY';
    const problem = `is an export from the middle of a rotation, and holds its new keys. Use an export from after that rotation, or finish it in a new directory: ${step}`;
    throw new StoreError('malformed', document.path, problem);
  }
  const record = await readRecordFile(at, document);
  const previous = record === undefined ? undefined : await previousOf(at, record);
  return { bundle: document.bundle, previous, record };
}

/** Stores the record of a rotation. See `ClusterStore.writeRecord`. */
export async function writeRecordFile(at: BundleFiles, record: RotationRecord): Promise<void> {
  const path = recordPath(at);
  const document = await readBundleFile(at);
  const text = writeRotationRecord(record);
  // Checks the new record against the bundle just as it will be checked when it is read.
  parseRotationRecord(text, path, document.bundle);
  const present = await readRecordFile(at, document);
  if (present !== undefined) {
    if (writeRotationRecord(present) === text) return;
    throw new StoreError(
      'exists',
      path,
      `holds the new CAs of ${nameOf(present)}. Finish or delete that operation first; nothing was changed`,
    );
  }
  await replaceFile(at, path, await document.seal(Buffer.from(text), path));
  const stored = await readRecordFile(at, document);
  if (stored === undefined || writeRotationRecord(stored) !== text) {
    throw new StoreError('io', path, 'reads back differently from what was written', { outcome: 'unknown' });
  }
}

/** Removes the CA rotation record. Idempotent. */
export async function removeRecordFile(at: BundleFiles): Promise<void> {
  await removeFile(at.files, recordPath(at));
}

/** Replaces the bundle. See `ClusterStore.replaceBundle`. */
export async function replaceBundleFile(
  at: BundleFiles,
  expected: string,
  replacements: BundleReplacements,
): Promise<void> {
  const path = bundlePath(at);
  const document = await readBundleFile(at);
  if (holdsAll(document.bundle, replacements)) return;
  const found = bundleFingerprint(document.bundle);
  if (found !== expected) {
    throw new StoreError(
      'conflict',
      path,
      `has the fingerprint ${found}, and ${expected} was expected: the bundle was modified outside Ichor. Nothing was changed`,
    );
  }
  const next = document.replace(replacements);
  const replaced = await next.write();
  // Save the old bundle before writing the new one. The old keys are needed until the last node has dropped them.
  await replaceFile(
    at,
    join(at.directory, `secrets.previous-${shortName(document.bundle)}.yaml`),
    await document.write(),
  );
  if (at.keepsCopy) await writeCopy(at, next.bundle, replaced);
  await replaceUserFile(at, path, replaced);
  // The secrets of the earlier copy are now in the new one, or in the previous bundle until they are out of use.
  const earlier = copyPath(at.directory, document.bundle);
  if (at.keepsCopy && earlier !== copyPath(at.directory, next.bundle)) await removeFile(at.files, earlier);
}

/** Rewrites the bundle file without the files that an export embedded in it. The caller must store those first. */
export async function detachBundleFile(at: BundleFiles): Promise<void> {
  const document = await readBundleFile(at);
  await replaceUserFile(at, bundlePath(at), await document.withText((await readExport(document)).plain).write());
}

/**
 * Decrypts a file that is stored beside the bundle. If the bundle's recipients have changed, the file may still be
 * encrypted for the old ones, and the error says how to go on with the old key, and without it.
 */
export async function openBeside(at: BundleFiles, bytes: Uint8Array, path: string): Promise<string> {
  try {
    return Buffer.from(await decryptFile(bytes, { path, ...at.credentials })).toString('utf8');
  } catch (cause) {
    if (!(cause instanceof BundleError) || !['wrong-key', 'identity', 'passphrase'].includes(cause.kind)) throw cause;
    const { encryption, byPassphrase } = await readBundleFile(at);
    const recipients = encryption === 'age' && !byPassphrase ? ['--recipient', ALL_RECIPIENTS] : [];
    const step = commandLine([
      'config',
      'apply',
      '--dir',
      at.directory,
      '--identity',
      'BOTH_IDENTITIES',
      ...recipients,
    ]);
    const problem = `${cause.message.slice(path.length + 2)}. If the bundle's recipients have changed, someone who can open both files must encrypt this one again: ${step}`;
    const loss = lossWithout(basename(path));
    const otherwise =
      loss === undefined
        ? 'the nodes may use what it holds, so read their secrets into a new directory: ichor cluster import --dir NEW_DIRECTORY'
        : `move it out of the directory. You then lose ${loss}`;
    throw new BundleError(cause.kind, { path }, `${problem}\nIf the key of this file is gone, ${otherwise}`);
  }
}

/** Whether the same people can open this file and the bundle, as far as the files show that. */
export async function isSealedAlike(at: BundleFiles, path: string): Promise<boolean> {
  const [bytes, bundle] = [await at.files.read(path), await readBundleFile(at)];
  if (bytes === undefined) return true;
  if (readersOf(bytes, path) !== readersOf(await bundle.write(), bundle.path)) return false;
  // An age file names no recipient, but the identity that opened the bundle must open it too.
  const isByIdentity = bundle.encryption === 'age' && !bundle.byPassphrase;
  return (
    !isByIdentity ||
    bundle.unseal(bytes, path).then(
      () => true,
      () => false,
    )
  );
}

/** Re-encrypts the CA rotation record if its encryption or recipients differ from the bundle's. */
export async function resealRecordFile(at: BundleFiles): Promise<boolean> {
  const path = recordPath(at);
  const bytes = await at.files.read(path);
  if (bytes === undefined || (await isSealedAlike(at, path))) return false;
  const plain = Buffer.from(await openBeside(at, bytes, path));
  await replaceFile(at, path, await (await readBundleFile(at)).seal(plain, path));
  return true;
}

async function readRecordFile(at: BundleFiles, document: BundleDocument): Promise<RotationRecord | undefined> {
  const path = recordPath(at);
  const bytes = await at.files.read(path);
  if (bytes === undefined) return undefined;
  const known = at.cache.record;
  if (known?.document === document && Buffer.from(known.bytes).equals(bytes)) return known.record;
  const text = await openBeside(at, bytes, path);
  const record = parseRotationRecord(text, path, document.bundle);
  at.cache.record = { bytes, document, record };
  return record;
}

/** Finds the saved previous bundle that holds the CAs which the rotation record replaces. */
async function previousOf(at: BundleFiles, record: RotationRecord): Promise<SecretsBundle | undefined> {
  return (await unsettledBundles(at)).find((kept) =>
    targetsOf(record.targets).every((target) => caOf(kept, target).certificate.fingerprint === record.replaces[target]),
  );
}

/** The bundles that a rotation has replaced, if that rotation has not ended. */
export async function unsettledBundles(at: BundleFiles): Promise<SecretsBundle[]> {
  return (await previousFiles(at)).flatMap(({ kept, isUnarchived }) => (isUnarchived ? [] : kept.bundle));
}

/** The replaced bundles that stay beside the bundle, because no key could encrypt their archives. Skips damaged ones. */
export async function unarchivedBundles(at: BundleFiles): Promise<SecretsBundle[]> {
  const found = await Promise.all((await previousNames(at)).map((name) => openPrevious(at, name).catch(() => [])));
  return found.flat().flatMap(({ kept, isUnarchived }) => (isUnarchived ? kept.bundle : []));
}

/** Named by all of its secrets, so that a later rotation neither overwrites such a bundle nor takes it for its own. */
export function unarchivedName(bundle: SecretsBundle): string {
  return `secrets.previous-${secretsFingerprint(bundle).slice(0, 12)}.yaml`;
}

/** A replaced bundle that is beside the bundle. */
export interface PreviousFile {
  readonly path: string;
  readonly kept: BundleDocument;
  /** Whether it has its {@link unarchivedName}. */
  readonly isUnarchived: boolean;
}

export async function previousFiles(at: BundleFiles): Promise<PreviousFile[]> {
  const found: PreviousFile[] = [];
  for (const name of await previousNames(at)) found.push(...(await openPrevious(at, name)));
  return found;
}

async function openPrevious(at: BundleFiles, name: string): Promise<PreviousFile[]> {
  const path = join(at.directory, name);
  const kept = await openAt(at, path);
  return kept ? [{ path, kept, isUnarchived: name === unarchivedName(kept.bundle) }] : [];
}

/** The names of the bundles that a rotation has replaced, and not yet archived or removed. */
export async function previousNames(at: BundleFiles): Promise<string[]> {
  return (await at.files.list(at.directory)).filter((name) => PREVIOUS.test(name)).sort();
}

/** Opens a bundle file, if it exists. */
export async function openAt(at: BundleFiles, path: string): Promise<BundleDocument | undefined> {
  const bytes = await at.files.read(path);
  if (bytes === undefined) return undefined;
  const known = at.cache.documents.get(path);
  if (known !== undefined && Buffer.from(known.bytes).equals(bytes)) return known.document;
  const document = await at.open(bytes, { path, ...at.credentials });
  at.cache.documents.set(path, { bytes, document });
  return document;
}

function holdsAll(bundle: SecretsBundle, replacements: BundleReplacements): boolean {
  const { 'etcd-encryption': encryption, 'service-account': signer, join: joining = {} } = replacements;
  const held = Object.entries(joinFingerprints(joinSecretsOf(bundle))).map(String);
  const key = encryption?.provider === 'aescbc' ? bundle.aescbcEncryptionSecret : bundle.secretboxEncryptionSecret;
  const checks = [
    ...CA_TARGETS.map((target) => {
      const ca = replacements[target];
      return ca && ca.certificate.fingerprint === caOf(bundle, target).certificate.fingerprint;
    }),
    encryption && key?.equals(encryption.secret) === true,
    signer && signer.fingerprint === bundle.serviceAccount.fingerprint,
    ...Object.entries(joinFingerprints(joining)).map((entry) => held.includes(String(entry))),
  ];
  return checks.includes(true) && !checks.includes(false);
}

/** Names a bundle by its CAs. */
export function shortName(bundle: SecretsBundle): string {
  return exportFingerprint(bundle).slice(0, 12);
}

function nameOf(record: RotationRecord): string {
  return record.operation === undefined ? 'another rotation' : `the operation with uid ${record.operation}`;
}

export function bundlePath(at: BundleFiles): string {
  return join(at.directory, at.bundleName ?? 'secrets.yaml');
}

function recordPath(at: BundleFiles): string {
  return join(at.directory, 'rotation.yaml');
}
