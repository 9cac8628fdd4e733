import type { Activity } from '../../engine/activity.ts';
import type { StorageCosts, StorageWork } from '../../rotation/keys/storage-work.ts';

/** The time left in scans of etcd and rewrites, at the rates that this run has seen. */
export interface StorageTime {
  onActivity(activity: Activity | undefined, now: number): void;
  leftMs(work: StorageWork, isRewriting: boolean, now: number): number;
}

/** A rate counts once it has been watched for this long. */
const SAMPLE_MS = 3_000;

/** Starts from the plan's figures. A resumed run has none until it has measured its own. */
export function createStorageTime({
  scanMs: planned = 0,
  passMs: plannedPass = 0,
}: Partial<StorageCosts> = {}): StorageTime {
  let [scanMs, passMs] = [planned, plannedPass];
  let scan: { readonly since: number; readonly share: number } | undefined;
  let pass: { readonly since: number; readonly passes: number } | undefined;
  return {
    onActivity(activity, now) {
      const { bytes, totalBytes } = activity ?? {};
      scan =
        bytes === undefined || !totalBytes
          ? undefined
          : { since: scan?.since ?? now, share: Math.min(1, bytes / totalBytes) };
      if (scan?.share && now - scan.since >= SAMPLE_MS) scanMs = (now - scan.since) / scan.share;
    },
    leftMs({ scans, passes }, isRewriting, now) {
      pass = isRewriting ? (pass ?? { since: now, passes }) : undefined;
      if (pass !== undefined && passes < pass.passes && now - pass.since >= SAMPLE_MS)
        passMs = (now - pass.since) / (pass.passes - passes);
      return Math.max(0, scans - (scan?.share ?? 0)) * scanMs + passes * passMs;
    },
  };
}
