import { basename, dirname, join } from 'node:path';
import { isMap, parseDocument } from 'yaml';
import { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { BundleError, secretFingerprints } from '../../../pkg/bundle/index.ts';
import { changesIn, type History, mergeChanges } from '../../rotation/history/changes.ts';
import { isUnderWay } from '../../rotation/queue.ts';
import { readHistory } from '../cluster-history.ts';
import { type DocumentStore, isDocumentName } from '../documents.ts';
import { createFile, ensureDirectory, removeFile } from '../files/atomic-file.ts';
import { type BundleFiles, openBeside, readBundleFile } from '../files/bundle-files.ts';
import { documentPath, lockedDocuments } from '../files/document-files.ts';
import { isRecordFile, isRotationFile } from '../key-files.ts';
import { ownerIn } from '../key-record.ts';
import { hasMovedOn } from '../knowledge.ts';
import { unsavedSecretsIn } from '../read-export.ts';
import { damagedDocuments, isDamage } from '../set-aside.ts';

/** See `ClusterStore.setAsideDamaged`. The encryption patch stays, because nodes use its keys. */
export async function setAsideDamaged(
  at: BundleFiles,
  documents: DocumentStore,
  listOperations: () => Promise<readonly TalosOperation[]>,
  keepOutOfGit: (path: string) => Promise<void>,
): Promise<string[]> {
  const copies: string[] = [];
  async function move(paths: readonly string[]): Promise<void> {
    for (const path of paths) {
      const name = basename(path, '.yaml').replace('.', '-');
      const copy = documentPath(at.directory, `damaged-${at.uniqueName().slice(0, 8)}-${name}.yaml`);
      await keepOutOfGit(copy);
      await ensureDirectory(at.files, dirname(copy));
      await createFile(at, copy, (await at.files.read(path)) ?? new Uint8Array());
      await removeFile(at.files, path);
      copies.push(copy);
    }
  }
  await move((await lockedDocuments(at)).map((name) => documentPath(at.directory, name)));
  const damaged = await damagedDocuments(documents, (await readBundleFile(at)).bundle);
  await move([...damaged.map((name) => documentPath(at.directory, name)), ...(await damagedOperations(at))]);
  await move(await uselessRotationFiles(at, documents, await listOperations()));
  return copies;
}

/**
 * The operation files that are not YAML or are cut short. One that has every required field and still fails the schema
 * may be a later release's.
 */
async function damagedOperations({ files, directory }: BundleFiles): Promise<string[]> {
  const found: string[] = [];
  for (const name of (await files.list(join(directory, 'operations'))).filter(isDocumentName)) {
    const path = join(directory, 'operations', name);
    const text = new TextDecoder().decode(await files.read(path));
    const document = parseDocument(text);
    const isYaml = document.errors.length === 0 && isMap(document.contents);
    const issues = isYaml ? TalosOperation.safeParse(document.toJS(), { reportInput: true }).error?.issues : undefined;
    const isCut = issues?.some(({ input }) => input === undefined || input === null || !text.endsWith('\n'));
    if (!isYaml || isCut) found.push(path);
  }
  return found;
}

/** A record or a previous bundle, and how it compares with the bundle. */
interface RotationFile {
  readonly path: string;
  readonly state: 'damaged' | 'mismatched' | 'saved' | 'needed';
  /** The changes of the operation that wrote it. */
  readonly changes: History;
}

/**
 * The files of a rotation that can no longer continue. Git ignores them, so they outlive a pull that brings the end of
 * that rotation, or a later one. A leak response that resumed such a record would keep its secrets.
 */
async function uselessRotationFiles(
  at: BundleFiles,
  documents: DocumentStore,
  operations: readonly TalosOperation[],
): Promise<string[]> {
  const names = (await at.files.list(at.directory)).filter(isRotationFile);
  if (names.length === 0) return [];
  const history = mergeChanges((await readHistory(documents)).changes, operations.flatMap(changesIn));
  const files = await Promise.all(names.map((name) => readRotationFile(at, name, history)));
  const values = secretFingerprints((await readBundleFile(at)).bundle);
  const overtaken = files
    .filter(({ state, changes }) => state === 'mismatched' && hasMovedOn(values, history, changes))
    .flatMap(({ changes }) => changes);
  const isIdle = !operations.some(isUnderWay);
  const isUseless = ({ state, changes }: RotationFile): boolean =>
    changes.some((each) => overtaken.includes(each)) ||
    (isIdle && (state === 'damaged' || (state === 'saved' && changes.some(({ outcome }) => outcome === 'completed'))));
  return files.filter(isUseless).map(({ path }) => path);
}

async function readRotationFile(at: BundleFiles, name: string, history: History): Promise<RotationFile> {
  const path = join(at.directory, name);
  const bytes = (await at.files.read(path)) ?? new Uint8Array();
  let changes: History = [];
  try {
    if (!isRecordFile(name)) {
      await at.open(bytes, { path, ...at.credentials });
      return { path, changes, state: 'needed' };
    }
    const text = await openBeside(at, bytes, path);
    changes = history.filter(({ uid }) => uid !== undefined && uid === ownerIn(text));
    const isSaved = unsavedSecretsIn(name, text, (await readBundleFile(at)).bundle).length === 0;
    return { path, changes, state: isSaved ? 'saved' : 'needed' };
  } catch (error) {
    if (isDamage(error)) return { path, changes, state: 'damaged' };
    if (!(error instanceof BundleError)) throw error;
    return { path, changes, state: error.kind === 'mismatch' ? 'mismatched' : 'needed' };
  }
}
