/** The requests that one program made with one token. */
export interface TokenUse {
  readonly first: number;
  readonly last: number;
  readonly watches: boolean;
  /** The latest time at which it can have been issued. Known only once an API server has found it stale. */
  readonly issuedBy?: number;
}

/** One watch, on the API server of one node. */
export interface Watch {
  readonly start: number;
  /** Infinity if the log shows no end. */
  readonly end: number;
  readonly node: string;
}

/** The requests of one program for one resource, other than watches. */
export interface Poll {
  /** The latest, by node. */
  readonly calledAt: ReadonlyMap<string, number>;
  /** All of them, rounded to seconds. Like a program's watches, they cover only the period that the reader asked for. */
  readonly calls: ReadonlySet<number>;
}

/** The authenticated requests of one user agent in one pod. Times are in ms since the epoch. */
export interface Program {
  readonly agent: string;
  /** By credential ID. */
  readonly tokens: ReadonlyMap<string, TokenUse>;
  /** Its latest request to each API server, its latest watch, and its latest other request, by node. */
  readonly calledAt: ReadonlyMap<string, number>;
  readonly watchedAt: ReadonlyMap<string, number>;
  readonly polledAt: ReadonlyMap<string, number>;
  /** Those others, by resource. */
  readonly polls: ReadonlyMap<string, Poll>;
  /** By their start. */
  readonly watches: ReadonlyMap<number, Watch>;
}

/** A pod, and the programs that have called since its first ordinary container started. */
export interface CallingPod {
  readonly startedAt: number;
  /** When the last of its containers started. */
  readonly runningSince?: number;
  /** How many of its running containers mount a token. */
  readonly tokenContainers: number;
  readonly programs: readonly Program[];
  /** Whether this or another pod of its service account, which may be gone, polled in a period with this user agent. */
  readonly accountCalled: (agent: string, from: number, to: number) => boolean;
}

/** The latest of some times by node. */
export function latest(times: ReadonlyMap<string, number> | undefined): number {
  return Math.max(...(times?.values() ?? []));
}

/** When a program polled any resource, in no order. */
export function callsOf({ polls }: Program): number[] {
  return [...polls.values()].flatMap(({ calls }) => [...calls]);
}

/** The first word of a user agent. One process may send several that share it, as for its leader election. */
export function productOf(agent: string): string {
  return agent.replace(/[/ ].*/, '');
}

/** Whether there is a program for each container that mounts a token. The log does not name containers. */
export function accountsForContainers({ programs, tokenContainers }: CallingPod): boolean {
  return new Set(programs.map(({ agent }) => productOf(agent))).size >= Math.max(1, tokenContainers);
}
