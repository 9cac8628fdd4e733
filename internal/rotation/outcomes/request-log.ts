/** What the audit logs of all control planes cover. Times are in ms since the epoch. */
export interface RequestLog {
  /** When each API server's current process started, by node. */
  readonly startedAt: ReadonlyMap<string, number>;
  /** When its log shows that it stopped, by node and in order. A quick restart may be missing. */
  readonly stops?: ReadonlyMap<string, readonly number[]>;
  /** Whether a node's log continues after a time without the pause that even a quick restart causes. */
  readonly continuesAfter?: (node: string, time: number) => boolean;
  /** From when the logs have every request. Infinity if one is filtered or unreadable. */
  readonly completeSince: number;
  readonly endsAt: number;
  /** The periods in which no API server answered anyone. */
  readonly outages: readonly { readonly from: number; readonly to: number }[];
  /** Whether a log could not be read, so that another try may show more. */
  readonly hasFailed: boolean;
  /** Why, in one clause. */
  readonly problem?: string | undefined;
}

/** When a program's pod started, when the operation did, and when the API servers began to switch. */
export interface Times {
  readonly startedAt: number;
  readonly operationAt: number;
  readonly from: number;
}

/** For how much of a period a pod could have called. */
export function uptime({ outages }: RequestLog, start: number, end: number): number {
  return outages.reduce(
    (left, { from, to }) => left - Math.max(0, Math.min(to, end) - Math.max(from, start)),
    end - start,
  );
}
