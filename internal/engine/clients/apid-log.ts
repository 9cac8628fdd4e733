import { UNKNOWN_ROLE } from '../../rotation/clients/model.ts';
import { parseApidLine } from './apid-line.ts';
import type { Ledger } from './ledger.ts';
import { forEachLine } from './lines.ts';
import type { LogSource, NodeLog } from './node-log.ts';

/** A repeated read tries this many lines before it asks for the whole log. */
const TAIL_LINES = 500;

/** The largest apid log that is read. Talos keeps about 1 MiB. */
const MAX_BYTES = 8 * 1024 * 1024;

/** The apid log of one node. It is a ring buffer in memory, so a reboot or a late read leaves a gap. */
export function createApidLog(ledger: Ledger, since: number): NodeLog {
  /** The last line that was read. Its time has microseconds, so it is unique. */
  let position: string | undefined;
  let skippedLines = 0;
  let lacksCredentials = false;
  let span: { from: number; to: number } | undefined;

  /** Parses one log line, counts its request in `ledger`, and returns the line's time. */
  function take(text: string | undefined, isFirst: boolean): number | undefined {
    const line = text === undefined ? undefined : parseApidLine(text);
    if (line === undefined) {
      // A full buffer starts in the middle of a line.
      if (!isFirst && text !== '') skippedLines += 1;
      return undefined;
    }
    position = text;
    if (line.request !== undefined) {
      lacksCredentials = line.request.user === UNKNOWN_ROLE;
      ledger.add(line.request);
    }
    return line.time;
  }

  return {
    async read(source, { now, signal }) {
      // Make a call that apid must log. Otherwise an idle node would look the same as a broken log.
      if (position === undefined) await source.version({ signal });
      let lines = position === undefined ? [] : await fetchLines(source, TAIL_LINES, signal);
      if (!lines.includes(position)) lines = await fetchLines(source, undefined, signal);
      const resumeAt = position === undefined ? 0 : lines.lastIndexOf(position) + 1;
      const times = lines.slice(resumeAt).map((text, index) => take(text, resumeAt + index === 0));
      const from = resumeAt > 0 ? span?.from : times.find((time) => time !== undefined);
      span = from === undefined ? undefined : { from: Math.min(Math.max(from, since), now), to: now };
      if (span === undefined) throw new Error('the log has no entries');
    },
    coverage: () => ({ api: 'talos', span, skippedLines, lacksCredentials, isFiltered: false }),
  };
}

async function fetchLines(
  { logs }: LogSource,
  tail: number | undefined,
  signal: AbortSignal,
): Promise<(string | undefined)[]> {
  const lines: (string | undefined)[] = [];
  await forEachLine(logs.service('apid', { tail, signal }), (line, end) => {
    if (end > MAX_BYTES) throw new Error(`the log is larger than ${MAX_BYTES / 1024 / 1024} MiB`);
    lines.push(line?.toString());
  });
  return lines;
}
