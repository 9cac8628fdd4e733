import { randomBytes, randomUUID } from 'node:crypto';
import { join, relative } from 'node:path';
import type { OperationStatus, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { type BundleCredentials, openBundle } from '../../../pkg/bundle/index.ts';
import { type Clock, createSystemClock } from '../../../pkg/clock/index.ts';
import { addressOfEndpoint, parseTalosconfig } from '../../../pkg/talos/index.ts';
import { changesIn } from '../../rotation/history/changes.ts';
import { isUnderWay } from '../../rotation/queue.ts';
import type { ClusterAccess } from '../access.ts';
import { openArchive, revokeArchive, type WritableArchive } from '../archive.ts';
import { type BundleDocuments, bundleDocuments } from '../bundle-documents.ts';
import { type DocumentStore, ENCRYPTION_PATCH_DOCUMENT } from '../documents.ts';
import { fromFileSystem, StoreError } from '../error.ts';
import { clearTemporaries, removeFile, replaceFile } from '../files/atomic-file.ts';
import { appendAuditEntry, parseAudit } from '../files/audit.ts';
import {
  type BundleFiles,
  detachBundleFile,
  readBundleFile,
  readClusterState,
  removeRecordFile,
  replaceBundleFile,
  unarchivedBundles,
  writeRecordFile,
} from '../files/bundle-files.ts';
import {
  createDocumentFiles,
  documentPath,
  lockedDocuments,
  plainKeyDocuments,
  sealedOtherwise,
} from '../files/document-files.ts';
import { createNodeFileSystem, type StoreFileSystem } from '../files/file-system.ts';
import { credentialPath, EXPORT_MARKER } from '../files/layout.ts';
import { replacedTalosCa, settlePreviousFiles } from '../files/settle-previous.ts';
import { readTextFile } from '../files/text-file.ts';
import { knownCas } from '../known-cas.ts';
import { hasHadLeak } from '../leaked-secrets.ts';
import { readStraysFor } from '../lost-rotation.ts';
import { whyOutdated } from '../outdated-bundle.ts';
import type { ClusterStore, KeptKeys } from '../store.ts';
import { readAccess } from './access-files.ts';
import { setAsideDamaged } from './damaged-files.ts';
import { guardRecords, keepStoreOutOfGit, letIntoGit, releaseRecords, reviewGitRules } from './git-guard.ts';
import { keptKeys } from './kept-keys.ts';
import { writeLaterOutcomes } from './later-outcomes.ts';
import { type HeldLock, isHeldLock, type LockMeans, type LockOwner, lockOwner, tryLock } from './lock.ts';
import { type Inspection, inspectDirectory } from './modes.ts';
import {
  createOperation,
  deleteOperation,
  listOperations,
  type OperationFiles,
  readOperation,
  updateOperation,
} from './operation-files.ts';
import { createProcesses, type Processes } from './process-identity.ts';
import { reseal } from './reseal.ts';
import { dropAbandonedTalosconfig } from './talosconfig-copies.ts';
import { findTalosconfig, type TalosconfigSearch, talosconfigSource } from './talosconfig-file.ts';
import { keyGuard } from './tracked-keys.ts';
import { createWriteLock, type WriteLock } from './write-lock.ts';

/** The options for opening a cluster directory. */
export interface EmbeddedStoreOptions {
  /** The folder that holds `secrets.yaml` and `talosconfig`. */
  readonly directory: string;
  /** The credentials that decrypt an encrypted bundle. */
  readonly credentials?: BundleCredentials;
  /** The talosconfig that talosctl would use. Read only if the directory has none. */
  readonly defaultTalosconfig?: string;
  /** The kubeconfigs that kubectl would use. Searched for the API server's address after the directory's own. */
  readonly defaultKubeconfigs?: readonly string[];
  /** Whether to open a directory that has lost its bundle, if a spare copy or the last export may restore it. */
  readonly mayLackBundle?: boolean;
  /** The user's home directory, which gets a copy of a new talosconfig if the cluster directory is in a work tree. */
  readonly homeDirectory?: string;
  /** Addresses from the command line. */
  readonly access?: ClusterAccess;
  readonly clock?: Clock;
  /** Test overrides for the file system, the host's processes, the current user and the bundle reader. */
  readonly files?: StoreFileSystem;
  readonly processes?: Processes;
  readonly uid?: number;
  readonly open?: typeof openBundle;
  readonly random?: (length: number) => Uint8Array;
  /** Whether to write git ignore rules. By default, not if a test supplies a file system, which git may not see. */
  readonly guardsGit?: boolean;
}

/** A cluster directory on this host. */
export interface EmbeddedStore extends ClusterStore {
  access(): Promise<ClusterAccess>;
  readonly directory: string;
  readonly kept: KeptKeys;
  /** File modes that were corrected or that the user should correct, one sentence each. */
  readonly repairs: readonly string[];
  /** A warning for each replaced bundle that `acquireLock` could not encrypt for the bundle's recipients. */
  readonly resealWarnings: readonly string[];
  /** Whether `acquireLock` has rewritten a file, so that it is encrypted like the bundle. */
  readonly hasResealed: boolean;
  /** Whether one of the store's files is not encrypted like the bundle. */
  isSealedOtherwise(): Promise<boolean>;
  /**
   * Takes the cluster lock, so that only one process acts on the cluster, and removes files that a killed process left
   * half-written. `takeOver` takes the lock from an owner whose liveness cannot be checked: one on another host, or on
   * a system that does not report process start times.
   * Errors: `locked`, naming the owner.
   */
  acquireLock(options: { readonly purpose: string; readonly takeOver?: boolean }): Promise<HeldLock>;
  /** Releases the cluster lock. Idempotent. */
  releaseLock(): Promise<void>;
  /** Who holds the lock, this process included. */
  lockOwner(): Promise<LockOwner | undefined>;
}

/**
 * Opens the folder of a cluster. Only reads, except that Ichor's own files are reset to mode 0600 and kept out of git.
 * Errors: `missing`, `foreign` (another user's files, symbolic links).
 */
export async function openEmbeddedStore(options: EmbeddedStoreOptions): Promise<EmbeddedStore> {
  const files = options.files ?? createNodeFileSystem();
  const uid = options.uid ?? process.getuid?.();
  const found = await inspectDirectory(files, {
    directory: options.directory,
    uid,
    mayLackBundle: options.mayLackBundle,
  });
  const { guardsGit = options.files === undefined } = options;
  const gitNotes = guardsGit ? await reviewGitRules(options.directory, found) : [];
  const plain = found.isEncrypted ? await plainKeyDocuments(files, options.directory) : [];
  const notes = plain.map(
    (path) =>
      `${path} holds plain keys, although the bundle is encrypted. The next rotation or config apply encrypts it`,
  );
  const repairs = [...found.repairs, ...gitNotes, ...notes];
  return new DirectoryStore({ ...options, guardsGit }, files, { ...found, repairs });
}

class DirectoryStore implements EmbeddedStore {
  readonly directory: string;
  readonly repairs: readonly string[];
  readonly kept: KeptKeys;
  resealWarnings: readonly string[] = [];
  hasResealed = false;
  readonly #reach: Pick<EmbeddedStoreOptions, 'access' | 'defaultKubeconfigs'>;
  readonly #files: StoreFileSystem;
  readonly #means: LockMeans;
  readonly #writeLock: WriteLock;
  readonly #bundles: BundleFiles;
  readonly #documentFiles: DocumentStore;
  readonly #documents: BundleDocuments;
  readonly #operations: OperationFiles;
  readonly #talosconfig: TalosconfigSearch;
  /** Makes git ignore the files that every rotation writes, and also `paths`. Call it before writing a secret. */
  readonly #keepOutOfGit: (...paths: string[]) => Promise<void>;
  /** The bundle that the git ignore rules depend on. Absent if the store writes none. */
  readonly #guarded: Inspection | undefined;
  #lock: HeldLock | undefined;
  /** Whether an operation has changed under the lock that this store holds, so that the user has files to commit. */
  #isOperating = false;
  /** Whether the bundle was already outdated when the lock was taken, and so when the admission checked it. */
  #wasOutdated = false;
  /** The documents that {@link overlookLocked} has hidden. */
  #overlooked: readonly string[] = [];

  constructor(options: EmbeddedStoreOptions, files: StoreFileSystem, found: Inspection) {
    const { directory, clock = createSystemClock(), processes = createProcesses(), random = randomBytes } = options;
    const { repairs, bundleName } = found;
    const now = () => clock.now();
    const uniqueName = () => Buffer.from(random(8)).toString('hex');
    this.directory = directory;
    this.repairs = repairs;
    this.#reach = options;
    this.#files = files;
    this.#means = { files, processes, uniqueName, now };
    this.#writeLock = createWriteLock({ ...this.#means, clock }, join(directory, 'lock', 'write'));
    const cache = { documents: new Map(), record: undefined };
    const { defaultTalosconfig, open = openBundle } = options;
    const credentials = { env: process.env, ...options.credentials };
    this.#talosconfig = { files, directory, defaultTalosconfig, knownCas: () => knownCas(this) };
    this.#guarded = options.guardsGit ? found : undefined;
    this.#keepOutOfGit = async (...paths) => {
      if (this.#guarded) await keepStoreOutOfGit(directory, this.#guarded, paths);
    };
    this.#bundles = {
      keepsCopy: true,
      guard: keyGuard(() => this.#forbidsTrackedKeys()),
      files,
      uniqueName,
      directory,
      bundleName,
      credentials,
      open,
      cache,
    };
    const stored = createDocumentFiles(this.#bundles);
    this.#documentFiles = {
      ...stored,
      readDocument: async (name) => (this.#overlooked.includes(name) ? undefined : stored.readDocument(name)),
      writeDocument: async (...write) => {
        const path = documentPath(directory, write[0]);
        // Let git track `encryption-patch.yaml` if it is encrypted, because configs generated from the bundle need it.
        const isForGit = write[0] === ENCRYPTION_PATCH_DOCUMENT && (await this.readBundle()).encrypted;
        await this.#keepOutOfGit(...(isForGit ? [] : [path]));
        await this.#write(() => stored.writeDocument(...write));
        if (isForGit) await letIntoGit(directory, path);
      },
      removeDocument: (name) => this.#write(() => stored.removeDocument(name)),
    };
    this.#documents = bundleDocuments(this.#documentFiles, {
      read: () => this.readBundle(),
      changes: async () => (await this.listOperations()).flatMap(changesIn),
      detach: () => this.#write(() => detachBundleFile(this.#bundles)),
    });
    const operations = { directory: join(directory, 'operations'), newUid: randomUUID, known: new Map() };
    this.#operations = { files, uniqueName, now, ...operations };
    this.kept = keptKeys({
      store: this,
      at: this.#bundles,
      home: options.homeDirectory,
      write: (work) => this.#keepOutOfGit().then(() => this.#write(work)),
      withBundle: (path) => new DirectoryStore(options, files, { ...found, bundleName: relative(directory, path) }),
    });
  }

  async acquireLock(options: { readonly purpose: string; readonly takeOver?: boolean }): Promise<HeldLock> {
    if (this.#lock !== undefined && (await this.#lock.isHeld())) {
      throw new StoreError('locked', this.directory, 'the lock is held by this process already');
    }
    await this.#keepOutOfGit();
    const directory = join(this.directory, 'lock', 'owner');
    // Hold the write lock, so that the previous owner is not in the middle of a write and no temporary file in use is
    // removed.
    const lock = await this.#writeLock.run(async () => {
      const result = await tryLock(this.#means, directory, options);
      if (!isHeldLock(result)) throw lockedBy(this.directory, result, this.#means.processes);
      this.#lock = result;
      await this.#clearLeftovers();
      return result;
    }, options);
    if (this.#guarded) await guardRecords(this.directory, this.#guarded);
    const resealed = await reseal(this, this.#bundles, this.#documentFiles, (work) => this.#write(work));
    this.#wasOutdated = resealed.isOutdated;
    this.hasResealed ||= resealed.hasChanged;
    this.resealWarnings = resealed.warnings;
    return lock;
  }

  async isSealedOtherwise(): Promise<boolean> {
    return (await sealedOtherwise(this.#bundles)).length > 0;
  }

  async releaseLock(): Promise<void> {
    if (this.#guarded && (await this.#lock?.isHeld().catch(() => false))) await releaseRecords(this.directory);
    await this.#lock?.release();
    this.#lock = undefined;
    this.#isOperating = false;
  }

  lockOwner(): Promise<LockOwner | undefined> {
    return lockOwner(this.#files, join(this.directory, 'lock', 'owner'));
  }

  async endpoints(): Promise<readonly string[]> {
    const path = credentialPath(this.directory, 'talosconfig');
    const config = parseTalosconfig(await this.readTalosconfig(), path);
    const context = config.contexts[config.context];
    if (context === undefined)
      throw new StoreError('malformed', path, `selects the context "${config.context}", which it does not have`);
    return [...new Set([...context.endpoints, ...context.nodes].map(addressOfEndpoint))];
  }

  async access(): Promise<ClusterAccess> {
    const { access, defaultKubeconfigs = [] } = this.#reach;
    const kubeconfigs = [credentialPath(this.directory, 'kubeconfig'), ...defaultKubeconfigs];
    const talosconfig = await talosconfigSource(this.#talosconfig);
    return { ...(await readAccess(this, this.#files, talosconfig, kubeconfigs)), ...access };
  }

  readBundle() {
    return readBundleFile(this.#bundles);
  }

  async readState() {
    const state = await readClusterState(this.#bundles);
    const lost = await readStraysFor(this, state);
    return lost === undefined ? state : { ...state, lost };
  }

  writeRecord(record: Parameters<ClusterStore['writeRecord']>[0]) {
    return this.#asOwner('write the record', () => writeRecordFile(this.#bundles, record));
  }

  removeRecord() {
    return this.#asOwner('remove the record', async () => {
      await dropAbandonedTalosconfig(this);
      await removeRecordFile(this.#bundles);
    });
  }

  async replaceBundle(...[expected, replacements]: Parameters<ClusterStore['replaceBundle']>) {
    const outdated = this.#wasOutdated ? undefined : await whyOutdated(this);
    if (outdated !== undefined) {
      const problem = `was overwritten with an older bundle: ${outdated}. ichor cluster status gives the next step`;
      throw new StoreError('conflict', this.kept.bundlePath, problem);
    }
    if (this.#lock !== undefined) await this.#documents.takeAttachments();
    await this.#keepOutOfGit();
    return this.#asOwner('replace the bundle', () => replaceBundleFile(this.#bundles, expected, replacements));
  }

  settlePrevious(choice: 'Archive' | 'Remove') {
    return this.#asOwner('settle the replaced bundle', async () => {
      if (choice === 'Remove' && (await replacedTalosCa(this.#bundles))) await revokeArchive(this.#archive());
      await settlePreviousFiles(this.#bundles, choice);
    });
  }

  async readArchive(): ReturnType<ClusterStore['readArchive']> {
    const archived = await openArchive(this.#archive(), this, this.#bundles.credentials);
    return [...archived, ...(await unarchivedBundles(this.#bundles))];
  }

  async exportedKeys(): Promise<readonly string[]> {
    return Buffer.from((await this.#files.read(join(this.directory, EXPORT_MARKER))) ?? [])
      .toString()
      .split(/\s+/);
  }

  #archive(): WritableArchive {
    const folder = join(this.directory, 'archive');
    return {
      list: () => this.#files.list(folder),
      read: (name) => this.#files.read(join(folder, name)),
      write: (name, bytes) => replaceFile(this.#bundles, join(folder, name), bytes),
      remove: (name) => removeFile(this.#files, join(folder, name)),
    };
  }

  readDocument(name: string): Promise<string | undefined> {
    return this.#documents.readDocument(name);
  }

  writeDocument(...write: Parameters<DocumentStore['writeDocument']>): Promise<void> {
    return this.#documents.writeDocument(...write);
  }

  removeDocument(name: string): Promise<void> {
    return this.#documents.removeDocument(name);
  }

  listDocuments(): Promise<readonly string[]> {
    return this.#documents.listDocuments();
  }

  lockedDocuments(): Promise<readonly string[]> {
    return lockedDocuments(this.#bundles);
  }

  async overlookLocked(): Promise<readonly string[]> {
    this.#overlooked = await this.lockedDocuments();
    return this.#overlooked;
  }

  setAsideDamaged(): Promise<readonly string[]> {
    return this.#write(() =>
      setAsideDamaged(this.#bundles, this.#documentFiles, () => this.listOperations(), this.#keepOutOfGit),
    );
  }

  listOperations() {
    return listOperations(this.#operations);
  }

  readOperation(name: string) {
    return readOperation(this.#operations, name);
  }

  createOperation(operation: Parameters<ClusterStore['createOperation']>[0]) {
    return this.#write(() => createOperation(this.#operations, operation));
  }

  updateOperation(...[seen, change]: Parameters<ClusterStore['updateOperation']>) {
    this.#isOperating = this.#lock !== undefined;
    return this.#write(() => updateOperation(this.#operations, seen, change));
  }

  async keepOutcomes(seen: TalosOperation, status: OperationStatus): Promise<void> {
    if (this.#isOperating) await this.updateOperation(seen, { status });
    else await writeLaterOutcomes(this.#operations, { ...seen, status });
  }

  deleteOperation(name: string) {
    return this.#write(() => deleteOperation(this.#operations, name));
  }

  checkLock() {
    return this.#write(async () => undefined);
  }

  appendAudit(entry: Parameters<ClusterStore['appendAudit']>[0]) {
    return this.#write(() => appendAuditEntry(this.#files, join(this.directory, 'audit.jsonl'), entry));
  }

  async readAudit() {
    return parseAudit(await this.#files.read(join(this.directory, 'audit.jsonl')));
  }

  async readCredential(name: Parameters<ClusterStore['readCredential']>[0]) {
    return readTextFile(this.#files, credentialPath(this.directory, name));
  }

  readTalosconfig(): Promise<string> {
    return findTalosconfig(this.#talosconfig);
  }

  /**
   * A rotation that is under way must be able to save its secrets, because the nodes may use them. The other writers of
   * the bundle have already asked the cluster for its leaks.
   */
  async #forbidsTrackedKeys(): Promise<boolean> {
    return !(await this.listOperations()).some(isUnderWay) && (await hasHadLeak(this));
  }

  /** Runs a write that requires the cluster lock. */
  async #asOwner<T>(doing: string, work: () => Promise<T>): Promise<T> {
    if (this.#lock === undefined)
      throw new StoreError('not-locked', this.directory, `to ${doing}, the lock of the cluster must be held`);
    return this.#write(work);
  }

  /**
   * Runs a write under the write lock. If this store has taken the cluster lock, it must still hold it. The cluster
   * lock is also taken under the write lock, so it cannot be lost between the check and the write.
   */
  #write<T>(work: () => Promise<T>): Promise<T> {
    return this.#writeLock.run(async () => {
      if (this.#lock !== undefined && !(await this.#lock.isHeld())) {
        throw new StoreError(
          'lock-lost',
          this.directory,
          'another process has taken the lock of this cluster. Nothing was changed; this process must stop',
        );
      }
      return work();
    });
  }

  async #clearLeftovers(): Promise<void> {
    try {
      for (const folder of ['', 'operations', 'documents', 'archive', join('lock', 'owner'), join('lock', 'write')]) {
        await clearTemporaries(this.#files, join(this.directory, folder));
      }
    } catch (cause) {
      throw fromFileSystem(cause, this.directory, {
        doing: 'remove temporary files',
        outcome: 'not-done',
      });
    }
  }
}

function lockedBy(directory: string, owner: LockOwner, processes: Processes): StoreError {
  const { host, pid, purpose, since } = owner;
  return new StoreError(
    'locked',
    directory,
    `process ${pid} on ${host} has held the lock since ${since} (${purpose}). ` +
      `Wait for it or stop it${otherwise(owner, processes)}`,
  );
}

/** Advice on when to take over the lock. A lock is never taken from a process that is known to be alive. */
function otherwise(owner: LockOwner, processes: Processes): string {
  if (processes.liveness(owner) === 'alive') return '';
  if (owner.host !== processes.self().host) return '; if that process has exited, use --take-over';
  return '; if it has exited and its process ID was reused, use --take-over';
}
