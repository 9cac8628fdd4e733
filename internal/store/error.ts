import { type TalosOperation, whyNotUnderstood } from '../../api/v1alpha1/index.ts';

/** The kind of a store failure, for callers to branch on. */
export type StoreErrorKind =
  /** A required file does not exist. */
  | 'missing'
  /** A file's content is invalid. */
  | 'malformed'
  /** An object with that name, or another rotation record, already exists. */
  | 'exists'
  /** The lock is held by a process that is or may be alive. */
  | 'locked'
  /** This process has lost the lock and must stop acting. */
  | 'lock-lost'
  /** A write that needs the lock was attempted without it. */
  | 'not-locked'
  /** What is stored is not what the caller expects; nothing was changed. */
  | 'conflict'
  /** Git tracks the file, which must therefore get no plain key; nothing was changed. */
  | 'tracked'
  /** A file or folder belongs to another user, or is a symbolic link. */
  | 'foreign'
  /** The object has a field or a value that this release does not know, so it must not change. */
  | 'later-release'
  | 'disk-full'
  | 'read-only'
  | 'denied'
  /** Any other file system error. */
  | 'io';

/** Whether a write that failed left everything as it was, or may have been done. */
export type WriteOutcome = 'not-done' | 'unknown';

/** A failure or refusal of a store. The message names the file and says what to do. It never holds a secret. */
export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly kind: StoreErrorKind;
  readonly path: string;
  readonly outcome: WriteOutcome;

  constructor(
    kind: StoreErrorKind,
    path: string,
    problem: string,
    options: { readonly outcome?: WriteOutcome; readonly cause?: unknown } = {},
  ) {
    super(`${path}: ${problem}`, options.cause === undefined ? {} : { cause: options.cause });
    this.kind = kind;
    this.path = path;
    this.outcome = options.outcome ?? 'not-done';
  }
}

/** The error for a path without a `secrets.yaml`, which is not a cluster directory or is the wrong one. */
export function missingBundle(
  path: string,
  advice = 'Expected secrets.yaml, talsecret.sops.yaml or secrets.sops.yaml',
): StoreError {
  return new StoreError('missing', path, `no secrets bundle found. ${advice}`);
}

/** Refuses to act on or rewrite an operation that this release does not fully understand. Errors: `later-release`. */
export function requireUnderstood(operation: TalosOperation): void {
  const problem = whyNotUnderstood(operation);
  if (problem !== undefined) throw new StoreError('later-release', `operation ${operation.metadata.name}`, problem);
}

/** Another writer changed the operation between our read and our write. The caller must read it again. */
export class StaleOperationError extends Error {
  override readonly name = 'StaleOperationError';

  constructor(operation: string) {
    super(`operation ${operation} was modified concurrently; try again`);
  }
}

const KINDS: Readonly<Record<string, StoreErrorKind>> = {
  ENOSPC: 'disk-full',
  EDQUOT: 'disk-full',
  EROFS: 'read-only',
  EACCES: 'denied',
  EPERM: 'denied',
};

const ADVICE: Readonly<Partial<Record<StoreErrorKind, string>>> = {
  'disk-full': 'the disk is full. Free some space and try again',
  'read-only': 'the file system is read-only. Check the disk, remount it and try again',
  denied: 'permission denied. Run Ichor as the owner of the directory',
};

const MOUNTED =
  'the file is a mount point (EBUSY), and Ichor writes a file only by replacing it. Mount its folder instead of the file, or run the command outside the container';

/** Converts a file system error to a StoreError. `doing` completes the sentence "could not …". */
export function fromFileSystem(
  cause: unknown,
  path: string,
  options: { doing: string; outcome: WriteOutcome },
): unknown {
  const code = typeof cause === 'object' && cause !== null && 'code' in cause ? String(cause.code) : undefined;
  if (code === undefined || cause instanceof StoreError) return cause;
  const kind = KINDS[code] ?? 'io';
  const state =
    options.outcome === 'not-done' ? 'Nothing was changed' : 'It is not known whether the change is durable';
  const isMounted = code === 'EBUSY' && (cause as NodeJS.ErrnoException).syscall === 'rename';
  const reason = isMounted ? MOUNTED : (ADVICE[kind] ?? `the file system returned ${code}`);
  return new StoreError(kind, path, `could not ${options.doing}: ${reason}. ${state}`, {
    outcome: options.outcome,
    cause,
  });
}
