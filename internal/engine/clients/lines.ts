/** Longer lines are skipped. An audit event without bodies has about 1 KiB. */
export const MAX_LINE_BYTES = 1024 * 1024;

const NEWLINE = 0x0a;

/**
 * Calls `onLine` for each complete line, with the offset just after it. An oversized line is `undefined` and is never
 * held in memory. An unfinished last line is left for the next read.
 */
export async function forEachLine(
  chunks: AsyncIterable<Buffer>,
  onLine: (line: Buffer | undefined, end: number) => void,
): Promise<void> {
  let parts: Buffer[] = [];
  let length = 0;
  let offset = 0;
  for await (const chunk of chunks) {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      const last = chunk.subarray(start, end);
      start = end + 1;
      if (length + last.length > MAX_LINE_BYTES) onLine(undefined, offset + start);
      else onLine(length === 0 ? last : Buffer.concat([...parts, last]), offset + start);
      parts = [];
      length = 0;
    }
    length += chunk.length - start;
    if (length > MAX_LINE_BYTES) parts = [];
    else parts.push(chunk.subarray(start));
    offset += chunk.length;
  }
}
