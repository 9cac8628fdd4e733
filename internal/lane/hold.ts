import { messageOf } from '../../pkg/errors/index.ts';
import type { AuditLine } from './audit.ts';
import type { IchorRun } from './ichor.ts';
import type { LaneContext } from './model.ts';

/**
 * A point at which a test rotation is paused, so that a short state can be read. The audit log says only when to look,
 * and whether the pause came in time. It never says what a node did.
 */
export interface Hold {
  /** Whether to pause at the action that this entry announces. */
  at(line: AuditLine): boolean;
  /** Runs during the pause. `later` reads the entries that follow `line`. */
  work(line: AuditLine, later: () => Promise<readonly AuditLine[]>): Promise<void>;
}

/** The pause must be stored before the rotation's next change, which is at least one observation away. */
const LOOK_MS = 50;

/** Pauses the rotation at each of the holds, until ichor exits. `seen` is the number of earlier audit entries. */
export async function holdAt(context: LaneContext, run: IchorRun, seen: number, holds: readonly Hold[]): Promise<void> {
  let next = seen;
  while (holds.length > 0 && !run.isOver() && !context.interrupted?.aborted) {
    // The log is out of reach while the API server that stores it restarts.
    const lines = await context.audit().catch(() => []);
    for (const line of lines.slice(next)) {
      next += 1;
      const from = next;
      const due = holds.filter((hold) => line.phase === 'before' && hold.at(line));
      if (due.length === 0) continue;
      await whilePaused(context, run, line.operation, async () => {
        for (const hold of due) await hold.work(line, async () => (await context.audit()).slice(from));
      });
    }
    await context.clock.sleep(LOOK_MS);
  }
}

async function whilePaused(
  context: LaneContext,
  run: IchorRun,
  operation: string,
  work: () => Promise<void>,
): Promise<void> {
  // Without the pause, the work may still be in time. It checks that itself.
  await context.setPaused(operation, true).catch(() => undefined);
  try {
    await work();
  } finally {
    await resume(context, run, operation);
  }
}

/** Tries for as long as ichor waits. After that, the advice on an unfinished rotation has the command. */
async function resume(context: LaneContext, run: IchorRun, operation: string): Promise<void> {
  for (let attempt = 0; ; attempt += 1) {
    try {
      return await context.setPaused(operation, false);
    } catch (error) {
      if (attempt === 0) context.say(`  waiting: cannot resume ${operation}: ${messageOf(error)}`);
      if (run.isOver()) return;
      await context.clock.sleep(2_000);
    }
  }
}
