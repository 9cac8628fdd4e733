/** One line of what happened to a machine, or to the cluster. */
export interface LogLine {
  /** When the line was logged, in RFC 3339 format. */
  readonly at: string;
  /** The node's name, or `cluster` for a line that is not about one node. */
  readonly machine: string;
  readonly line: string;
}

/** The most recent log lines of a lab. */
export interface Logs {
  add(machine: string, line: string): void;
  /** Returns the lines of one node, or all lines if `machine` is undefined. */
  of(machine: string | undefined): readonly LogLine[];
  /** Calls `listener` for every new line. Returns a function that unsubscribes. */
  follow(listener: (line: LogLine) => void): () => void;
}

/** How many lines a lab remembers. */
const KEPT = 5_000;

/** Logs that start empty. */
export function createLogs(now: () => number): Logs {
  const lines: LogLine[] = [];
  const listeners = new Set<(line: LogLine) => void>();
  return {
    add(machine, text) {
      const line = { at: new Date(now()).toISOString(), machine, line: text };
      lines.push(line);
      if (lines.length > KEPT) lines.shift();
      for (const listener of listeners) listener(line);
    },
    of: (machine) => lines.filter((line) => machine === undefined || line.machine === machine),
    follow(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
