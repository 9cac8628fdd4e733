/**
 * The exit codes of `ichor`. They are documented and never change their meaning, so scripts can act on them without
 * parsing messages.
 */
export const EXIT_CODES = {
  ok: { code: 0, meaning: 'success' },
  internal: { code: 1, meaning: 'internal error; please report it' },
  usage: { code: 2, meaning: 'invalid command line; nothing was changed' },
  declined: { code: 3, meaning: 'a prompt was declined or needed a terminal; nothing was changed' },
  refused: {
    code: 4,
    meaning: 'not allowed in the current state of the cluster or operation; nothing was changed',
  },
  handoff: {
    code: 5,
    meaning: 'the rotation is waiting for you: the hand-off, a manual restart, an approval or an export',
  },
  directory: { code: 6, meaning: 'a file, the cluster directory or the bundle Secret is missing or unusable' },
  unreachable: { code: 7, meaning: 'a node or an API server is unreachable or rejected a request' },
  locked: { code: 8, meaning: 'another process holds the lock on this cluster' },
  'not-found': { code: 9, meaning: 'operation or TalosCluster not found' },
  abandoned: {
    code: 10,
    meaning: 'the operation was aborted while you followed it',
  },
  'check-failed': { code: 11, meaning: 'a check found a problem with the cluster, or a dry run one that would block' },
  incomplete: { code: 12, meaning: 'no check failed, but a step was skipped or part of the answer is missing' },
  timeout: { code: 13, meaning: '--timeout has passed; run the same command to resume' },
  detached: { code: 130, meaning: 'interrupted (Ctrl-C); run the same command to resume' },
} as const satisfies Record<string, { readonly code: number; readonly meaning: string }>;

/** The symbolic name of an exit code. */
export type ExitName = keyof typeof EXIT_CODES;

/** The numeric exit code for a name. */
export function exitCode(name: ExitName): number {
  return EXIT_CODES[name].code;
}

/** The table as `ichor exit-codes` prints it, one line each, without a final newline. */
export function exitCodeTable(): string {
  return Object.values(EXIT_CODES)
    .map(({ code, meaning }) => `${String(code).padStart(4)}  ${meaning}`)
    .join('\n');
}
