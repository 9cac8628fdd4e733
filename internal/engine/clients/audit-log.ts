import { createHash } from 'node:crypto';
import { gunzipped, type NodeFile } from '../../../pkg/talos/index.ts';
import { parseAuditEvent } from './audit-event.ts';
import { type AuditPolicy, readAuditPolicy } from './audit-policy.ts';
import type { Ledger } from './ledger.ts';
import { forEachLine } from './lines.ts';
import type { LogSource, NodeLog } from './node-log.ts';

const DIRECTORY = '/var/log/audit/kube';
const CURRENT = 'kube-apiserver.log';
const ROTATED = /^kube-apiserver-[-\dT.]+\.log(\.gz)?$/;

/** The timeout for reading one audit log file. Enough for 100 MB over a slow link. */
const FILE_DEADLINE_MS = 600_000;

/** A log without events for this long counts as broken, because an API server renews its Lease every ten seconds. */
const SILENT_MS = 600_000;

/** The files that were rotated before a time. They are read last, and only until their own signal fires. */
export interface Backfill {
  readonly before: number;
  readonly signal: AbortSignal;
}

/** How an audit log is read. */
export interface AuditLogOptions {
  readonly backfill?: Backfill;
  /** Creates a test for the lines of one log that are worth parsing, which is what takes the time. */
  readonly createFilter?: () => (line: Buffer) => boolean;
  /** Receives the size of each part that has arrived. */
  readonly onBytes?: (bytes: number) => void;
}

/** The audit log of one API server: the current file and the rotated ones, back to `since`. */
export function createAuditLog(ledger: Ledger, since: number, node: string, options: AuditLogOptions = {}): NodeLog {
  const { backfill, onBytes } = options;
  const isWanted = options.createFilter?.();
  /** Bytes read of each file, by the digest of its first line: rotation renames a file. */
  const offsets = new Map<string, number>();
  const finished = new Set<string>();
  let first = Number.POSITIVE_INFINITY;
  let last = 0;
  let skippedLines = 0;
  let hasCertificateIds = false;
  let policy: AuditPolicy | undefined;
  let span: { from: number; to: number } | undefined;

  function take(line: Buffer | undefined, isBackfill: boolean): void {
    if (line !== undefined && (line.length === 0 || isWanted?.(line) === false)) return;
    const event = line && parseAuditEvent(line.toString(), node);
    if (event === undefined) {
      skippedLines += 1;
      return;
    }
    first = Math.min(first, event.loggedAt);
    last = Math.max(last, event.loggedAt);
    hasCertificateIds ||= event.credential === 'certificate';
    if (event.issuedId !== undefined) ledger.issued(event.issuedId, event.time);
    // If this API server logs certificate IDs, a request without an ID was authenticated by an external method.
    ledger.add(
      hasCertificateIds && event.credential === 'unknown' ? { ...event, credential: 'external' } : event,
      isBackfill,
    );
  }

  async function readFile({ logs }: LogSource, name: string, signal: AbortSignal, isBackfill = false): Promise<void> {
    signal.throwIfAborted();
    const chunks = logs.file(`${DIRECTORY}/${name}`, { signal, deadlineMs: FILE_DEADLINE_MS });
    let id: string | undefined;
    let [offset, received] = [0, 0];
    try {
      await forEachLine(name.endsWith('.gz') ? gunzipped(chunks) : chunks, (line, end) => {
        onBytes?.(end - received);
        received = end;
        if (id === undefined) {
          id = createHash('sha256')
            .update(line ?? `${end}`)
            .digest('hex');
          offset = offsets.get(id) ?? 0;
        }
        if (end <= offset) return;
        offset = end;
        take(line, isBackfill);
      });
    } finally {
      if (id !== undefined) offsets.set(id, offset);
    }
  }

  async function readRotated(source: LogSource, { name, modifiedAt }: NodeFile, signal: AbortSignal): Promise<void> {
    if (backfill === undefined || modifiedAt >= backfill.before) return await readFile(source, name, signal);
    await readFile(source, name, AbortSignal.any([signal, backfill.signal]), true).catch((error: unknown) => {
      throw backfill.signal.aborted ? new Error('there was no time for its older files') : error;
    });
  }

  return {
    async read(source, { now, signal }) {
      policy = await readAuditPolicy(source, { signal });
      // Newest first, so that a read that runs out of time has the most recent clients.
      await readFile(source, CURRENT, signal);
      const isFirst = span === undefined;
      const covered = (): void => {
        if (now - last <= SILENT_MS && last > 0) span = { from: Math.max(first, since), to: now };
      };
      if (isFirst) covered();
      // Listed afterwards, in case the current file was rotated meanwhile.
      for (const file of unread(await source.logs.files(DIRECTORY, { signal }), finished, since)) {
        await readRotated(source, file, signal);
        finished.add(file.name);
        if (isFirst) covered();
      }
      if (last === 0) throw new Error(`${DIRECTORY}/${CURRENT} has no audit events in JSON format`);
      if (now - last > SILENT_MS) {
        span = undefined;
        throw new Error(`${DIRECTORY}/${CURRENT} has no events after ${new Date(last).toISOString()}`);
      }
      covered();
    },
    coverage: () => ({
      api: 'kubernetes',
      span,
      skippedLines,
      lacksCredentials: last > 0 && !hasCertificateIds,
      isFiltered: policy?.isFiltered === true && last > 0,
      ...(policy?.hidesWorkloads && last > 0 && { hidesWorkloads: true }),
    }),
  };
}

/** Rotated files that are still to be read, newest first. Their names hold the time of the rotation. */
function unread(files: readonly NodeFile[], finished: ReadonlySet<string>, since: number): NodeFile[] {
  return files
    .filter(({ name, modifiedAt }) => ROTATED.test(name) && !finished.has(name) && modifiedAt + 1_000 > since)
    .sort((a, b) => (a.name < b.name ? 1 : -1));
}
