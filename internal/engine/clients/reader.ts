import { setMaxListeners } from 'node:events';
import type { ClientApi } from '../../../api/v1alpha1/clients.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { isTalosError } from '../../../pkg/talos/index.ts';
import type { Activity } from '../../rotation/clients/model.ts';
import { printable } from '../../rotation/clients/printable.ts';
import type { ListedMachine } from '../machines.ts';
import { createLimiter } from '../reach/limit.ts';
import type { Session } from '../session.ts';
import { createApidLog } from './apid-log.ts';
import { type AuditLogOptions, createAuditLog } from './audit-log.ts';
import { Ledger, type LedgerOptions } from './ledger.ts';
import { usedElsewhere } from './node-identity.ts';
import type { NodeLog } from './node-log.ts';

type Node = Pick<ListedMachine, 'name' | 'address' | 'otherAddresses' | 'role'>;

/** Finds a cluster's API clients in its audit and apid logs. Each read continues where the last one stopped. */
export interface ActivityReader {
  /**
   * Reads the new log entries of these nodes. Never rejects: if a log fails or `signal` cuts it short, the result's
   * `coverage` reports that. Do not call it concurrently. An audit log that was read to its end within
   * `auditReuseMs` is not transferred again.
   */
  read(nodes: readonly Node[], signal: AbortSignal, auditReuseMs?: number): Promise<Activity>;
}

export interface ReaderOptions extends LedgerOptions, AuditLogOptions {
  readonly session: Pick<Session, 'talos'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly apis: readonly ClientApi[];
  /** How far back to read, if that is further than `since`. */
  readonly readSince?: number | undefined;
}

const NODES_AT_ONCE = 16;

export function createActivityReader(options: ReaderOptions): ActivityReader {
  const { session, clock, apis } = options;
  const since = Math.min(options.since, options.readSince ?? options.since);
  const ledger = new Ledger(options);
  const logs = new Map<string, NodeLog>();
  const completedAt = new Map<NodeLog, number>();

  function logOf(node: Node, api: ClientApi): NodeLog {
    const key = `${api} ${node.name}`;
    const log =
      logs.get(key) ??
      (api === 'talos' ? createApidLog(ledger, since) : createAuditLog(ledger, since, node.name, options));
    logs.set(key, log);
    return log;
  }

  async function readOne(node: Node, log: NodeLog, signal: AbortSignal): Promise<string | undefined> {
    const done = new AbortController();
    completedAt.delete(log);
    try {
      signal.throwIfAborted();
      const now = clock.now();
      const reading = session.talos(node, ({ logs: calls, readFile, version, configuration }) => {
        if (calls === undefined) throw new Error('this connection cannot read logs');
        return log.read({ logs: calls, readFile, version, configuration }, { now, signal });
      });
      // Race against `signal`, because it does not cancel the session's search for a route to the node.
      await Promise.race([reading, aborted(signal, done.signal)]);
      completedAt.set(log, now);
      return undefined;
    } catch (error) {
      if (signal.aborted)
        return signal.reason?.name === 'TimeoutError'
          ? 'it was too slow to read'
          : 'reading was stopped before the end';
      return printable(isTalosError(error) ? error.detail : messageOf(error));
    } finally {
      done.abort();
    }
  }

  return {
    async read(nodes, stop, auditReuseMs = 0) {
      const signal = AbortSignal.any([stop]);
      setMaxListeners(0, signal);
      ledger.isImpostor = usedElsewhere(nodes);
      const inTurn = createLimiter(NODES_AT_ONCE);
      const wanted = nodes.flatMap((node) =>
        apis.filter((api) => api === 'talos' || node.role === 'controlplane').map((api) => ({ node, api })),
      );
      const coverage = await Promise.all(
        wanted.map(async ({ node, api }) => {
          const log = logOf(node, api);
          const ageMs = Math.abs(clock.now() - (completedAt.get(log) ?? Number.NEGATIVE_INFINITY));
          const isRecent = api === 'kubernetes' && ageMs < auditReuseMs;
          const problem = isRecent ? undefined : await inTurn(() => readOne(node, log, signal));
          return { node: node.name, ...log.coverage(), problem };
        }),
      );
      return { ...ledger.snapshot(), coverage };
    },
  };
}

/** Rejects when `signal` fires, unless `done` has fired before. */
function aborted(signal: AbortSignal, done: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason), { signal: done }));
}
