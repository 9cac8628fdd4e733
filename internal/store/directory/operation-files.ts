import { join } from 'node:path';
import { stringify } from 'yaml';
import { ZodError } from 'zod';
import {
  API_VERSION,
  HANDOFF_ANNOTATION,
  operationProblems,
  parseStoredOperation,
  pendingStatus,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { decodeText, parseYaml } from '../../../pkg/yaml/index.ts';
import { isUnderWay } from '../../rotation/queue.ts';
import { requireUnderstood, StaleOperationError, StoreError } from '../error.ts';
import { createFile, ensureDirectory, removeFile, replaceFile, type WriteMeans } from '../files/atomic-file.ts';
import { readingFile } from '../files/text-file.ts';
import type { NewOperation, OperationChange } from '../store.ts';
import { withLaterOutcomes } from './later-outcomes.ts';

/** Where operations are stored, and what is needed to create one. */
export interface OperationFiles extends WriteMeans {
  /** The folder `operations`. */
  readonly directory: string;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  readonly newUid: () => string;
  /** The last content of each file, by path. Every reconcile reads the file, but it changes less often. */
  readonly known: Map<string, { readonly bytes: Uint8Array; readonly operation: TalosOperation }>;
}

/** Every operation, sorted by name. */
export async function listOperations(at: OperationFiles): Promise<TalosOperation[]> {
  const { files, directory } = at;
  const names = (await files.list(directory)).filter((name) => /^[^.].*\.yaml$/.test(name)).sort();
  const read = await Promise.all(names.map((name) => readFileAt(at, join(directory, name))));
  return read.filter((operation) => operation !== undefined);
}

/** One operation, or nothing. */
export async function readOperation(at: OperationFiles, name: string): Promise<TalosOperation | undefined> {
  return readFileAt(at, pathOf(at, name));
}

/** Stores a new operation. Errors: `exists`; `malformed` where the name or the spec is not valid. */
export async function createOperation(at: OperationFiles, operation: NewOperation): Promise<TalosOperation> {
  const path = pathOf(at, operation.name);
  const stored = validated(path, {
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: {
      name: operation.name,
      uid: at.newUid(),
      generation: 1,
      resourceVersion: '1',
      creationTimestamp: new Date(at.now()).toISOString(),
      finalizers: [...(operation.finalizers ?? [])],
      annotations: { ...operation.annotations },
    },
    spec: operation.spec,
    status: pendingStatus(),
  });
  await ensureDirectory(at.files, at.directory);
  await createFile(at, path, render(stored));
  return stored;
}

/**
 * Updates an operation unless it changed since `seen` was read. The caller holds the write lock. See
 * `ClusterStore.updateOperation`.
 */
export async function updateOperation(
  at: OperationFiles,
  seen: TalosOperation,
  change: OperationChange,
): Promise<TalosOperation> {
  const { name } = seen.metadata;
  const path = pathOf(at, name);
  const stored = await readFileAt(at, path);
  if (stored?.metadata.uid !== seen.metadata.uid || stored.metadata.resourceVersion !== seen.metadata.resourceVersion) {
    throw new StaleOperationError(name);
  }
  requireUnderstood(stored);
  const changed = validated(path, changedOperation(stored, change));
  await writeOrRemove(at, path, changed);
  return changed;
}

/** Marks an operation for deletion; the caller holds the write lock. See `ClusterStore.deleteOperation`. */
export async function deleteOperation(at: OperationFiles, name: string): Promise<TalosOperation | undefined> {
  const path = pathOf(at, name);
  const stored = await readFileAt(at, path);
  if (stored === undefined || stored.metadata.deletionTimestamp !== undefined) return stored;
  if (isUnderWay(stored)) requireUnderstood(stored);
  const deletionTimestamp = new Date(at.now()).toISOString();
  // As in Kubernetes, a new generation shows that the status predates the deletion.
  const generation = stored.metadata.generation + 1;
  const marked = { ...stored, metadata: { ...nextVersion(stored), generation, deletionTimestamp } };
  await writeOrRemove(at, path, marked);
  return marked;
}

async function writeOrRemove(at: OperationFiles, path: string, operation: TalosOperation): Promise<void> {
  const isGone = operation.metadata.deletionTimestamp !== undefined && operation.metadata.finalizers.length === 0;
  if (isGone) {
    await removeFile(at.files, path);
    return;
  }
  const bytes = render(operation);
  await replaceFile(at, path, bytes);
  // Spare the next read its parsing. Like the file, a copy through JSON has no undefined fields.
  at.known.set(path, { bytes, operation: frozen(validated(path, JSON.parse(JSON.stringify(operation)))) });
}

function changedOperation(stored: TalosOperation, change: OperationChange): unknown {
  const annotations: Record<string, string> = { ...stored.metadata.annotations, ...change.annotations };
  if (change.dropHandoff === true) delete annotations[HANDOFF_ANNOTATION];
  const spec = { ...stored.spec, ...change.spec };
  const isSpecChanged = JSON.stringify(spec) !== JSON.stringify(stored.spec);
  return {
    ...stored,
    metadata: {
      ...nextVersion(stored),
      generation: stored.metadata.generation + (isSpecChanged ? 1 : 0),
      finalizers: [...(change.finalizers ?? stored.metadata.finalizers)],
      annotations,
    },
    spec,
    status: change.status ?? stored.status,
  };
}

function nextVersion({ metadata }: TalosOperation): TalosOperation['metadata'] {
  return { ...metadata, resourceVersion: String(Number(metadata.resourceVersion) + 1) };
}

async function readFileAt(at: OperationFiles, path: string): Promise<TalosOperation | undefined> {
  const { files, known } = at;
  const bytes = await files.read(path);
  if (bytes === undefined) {
    known.delete(path);
    return undefined;
  }
  const before = known.get(path);
  if (before !== undefined && Buffer.compare(before.bytes, bytes) === 0) return withLaterOutcomes(at, before.operation);
  const value = readingFile(path, () => parseYaml(decodeText(bytes)));
  const operation = frozen(validated(path, value, ['status']));
  known.set(path, { bytes, operation });
  return withLaterOutcomes(at, operation);
}

/** Freezes a value, because later readers get the same cached object. */
function frozen<T>(value: T): T {
  if (typeof value === 'object' && value !== null) Object.values(Object.freeze(value)).forEach(frozen);
  return value;
}

function validated(path: string, value: unknown, tolerated: readonly 'status'[] = []): TalosOperation {
  try {
    return parseStoredOperation(value, tolerated);
  } catch (error) {
    if (!(error instanceof ZodError)) throw error;
    throw new StoreError('malformed', path, `is not a valid operation. ${operationProblems(error)}`);
  }
}

function render(operation: TalosOperation): Uint8Array {
  return Buffer.from(stringify(operation, { lineWidth: 0 }));
}

/** Whether a name is valid for an operation, according to the schema. */
export function isOperationName(name: string): boolean {
  return /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(name);
}

function pathOf({ directory }: OperationFiles, name: string): string {
  // Validate the name before building a path from it.
  if (isOperationName(name)) return join(directory, `${name}.yaml`);
  throw new StoreError(
    'malformed',
    directory,
    `"${name}" is not a valid operation name; expected lower-case letters, digits and dashes, at most 63`,
  );
}
