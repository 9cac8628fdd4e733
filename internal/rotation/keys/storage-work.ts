import { KEY_STEPS, type KeyRotationStatus, type KeyStep } from '../../../api/v1alpha1/index.ts';

/** What would stop or delay the rewrites of a rotation. */
export interface StorageFindings {
  readonly problem?: NonNullable<KeyRotationStatus['storageCheck']>['problem'];
  readonly kms?: NonNullable<KeyRotationStatus['storageCheck']>['kms'];
  readonly warnings: readonly string[];
  /** Those of the warnings that predict a block. */
  readonly blocking?: readonly string[];
  readonly measured?: StorageMeasure;
}

/** What a scan of etcd found about the work ahead. */
export interface StorageMeasure {
  /** When the scan ended, on this host's clock. */
  readonly at: number;
  readonly scanMs: number;
  /** The size of a snapshot, and of the pages in use in it. */
  readonly databaseBytes: number;
  readonly inUseBytes: number;
  /** The objects to rewrite. */
  readonly load: Load;
  /** Those among them that are downloaded and compared, because an update could change them. */
  readonly compared: Load;
}

export interface Load {
  readonly objects: number;
  readonly bytes: number;
}

/** The work on etcd that a rotation has left. */
export interface StorageWork {
  readonly scans: number;
  /** Passes over the objects. The one in progress counts by its remaining share. */
  readonly passes: number;
}

/** What one scan and one pass are expected to cost. */
export interface StorageCosts {
  readonly scanMs: number;
  readonly scanBytes: number;
  readonly passMs: number;
  readonly passBytes: number;
}

/** The work after the first check of etcd, if nothing fails. A purge reads a snapshot of each of `purged` members. */
export function storageWork(
  { rewrites, purged }: { readonly rewrites: number; readonly purged: number },
  { step = 'Add', storageVerifiedAt, scannedAt, rewrite, purgedAt }: Partial<KeyRotationStatus> = {},
): StorageWork {
  const isAhead = (each: KeyStep): boolean => KEY_STEPS.indexOf(each) > KEY_STEPS.indexOf(step);
  const verified: KeyStep[] = ['Promote', rewrites === 2 ? 'PromoteFinalName' : 'Remove'];
  const scans = verified.filter((each) => isAhead(each) || (each === step && storageVerifiedAt === undefined));
  const releases = isAhead('Remove') || (step === 'Remove' && scannedAt === undefined) ? 1 : 0;
  const rewriting = verified.slice(0, rewrites);
  const done = rewrite?.finishedAt === undefined ? (rewrite?.done ?? 0) / (rewrite?.total || 1) : 1;
  return {
    scans: scans.length + releases + (purgedAt === undefined ? purged : 0),
    passes: rewriting.filter(isAhead).length + (rewriting.includes(step) ? 1 - done : 0),
  };
}

/** A list entry, a patch and its reply. */
const METADATA_BYTES = 2_000;
/** An object that is compared crosses the link three times, in base64. */
const COMPARED_FACTOR = 4;
/** What an API server needs for each object and each byte. */
const SERVER_MS = { object: 3, byte: 1 / 10_000 };
/** Round trips for each object, given how many are in flight. */
const ROUND_TRIPS = { usual: 1 / 12, compared: 1 / 2 };
/** The scan of a smaller database shows mostly the latency, not the speed. */
const LEAST_SAMPLE_BYTES = 4 * 1024 * 1024;

/** Extrapolates from the first scan. Each rewrite adds a copy of each object to the later snapshots. */
export function storageCosts(
  { scanMs, databaseBytes, inUseBytes, load, compared }: StorageMeasure,
  {
    roundTripMs,
    rewrites,
    perSecond = 1_000,
  }: { readonly rewrites: number; readonly roundTripMs: number; readonly perSecond?: number | undefined },
): StorageCosts {
  const msPerByte = scanMs / Math.max(databaseBytes, LEAST_SAMPLE_BYTES);
  const sizeAfter = (passes: number): number => Math.max(databaseBytes, inUseBytes + passes * load.bytes);
  // The mean of the two scans that follow the first rewrite, and the one that follows the last.
  const scanBytes = (2 * sizeAfter(1) + sizeAfter(rewrites)) / 3;
  const passBytes = load.objects * METADATA_BYTES + compared.bytes * COMPARED_FACTOR;
  const waitMs = roundTripMs * (load.objects * ROUND_TRIPS.usual + compared.objects * ROUND_TRIPS.compared);
  const serverMs = load.objects * SERVER_MS.object + (load.bytes + compared.bytes) * SERVER_MS.byte;
  const limitedMs = ((load.objects + compared.objects) * 1_000) / perSecond;
  return {
    scanMs: scanMs + (scanBytes - databaseBytes) * msPerByte,
    scanBytes,
    passMs: Math.max(limitedMs, waitMs + serverMs + passBytes * msPerByte),
    passBytes,
  };
}
