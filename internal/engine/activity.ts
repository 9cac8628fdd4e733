/** Work that may keep a person waiting. */
export interface Activity {
  /** Such as `reading an etcd snapshot from cp1`. */
  readonly doing: string;
  /** How much of a snapshot has arrived. */
  readonly bytes?: number;
  readonly totalBytes?: number | undefined;
}

/** Receives the current activity when it begins and advances, and `undefined` when it ends. */
export type OnActivity = (activity: Activity | undefined) => void;

const REPORTED_BYTES = 256 * 1024;

/** Passes an etcd snapshot through, and reports its bytes. */
export async function* reportSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  { node, totalBytes }: { readonly node: string; readonly totalBytes?: number | undefined },
  onActivity: OnActivity | undefined,
): AsyncGenerator<Uint8Array> {
  const doing = `reading an etcd snapshot from ${node}`;
  let [bytes, reported] = [0, 0];
  onActivity?.({ doing, bytes, totalBytes });
  try {
    for await (const chunk of chunks) {
      bytes += chunk.length;
      if (bytes - reported >= REPORTED_BYTES) {
        reported = bytes;
        onActivity?.({ doing, bytes, totalBytes });
      }
      yield chunk;
    }
  } finally {
    onActivity?.(undefined);
  }
}
