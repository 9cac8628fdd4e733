import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { messageOf } from '../../pkg/errors/index.ts';
import type { Checks } from './checks.ts';
import { lastLine } from './ichor.ts';
import type { LaneContext } from './model.ts';

const LOOK_MS = 2_000;
const ERASED = 'annotated as safe to evict, and erased by a reboot';
const LEFT = 'not restarted, and may have lost API access';

/** Lets a rotation of the etcd CA start, although its reboots erase some pods or their data, and reports those. */
export async function acceptLosses(context: LaneContext, checks: Checks, reboots = context.reboots): Promise<void> {
  const pods = await context.acceptLosses(reboots);
  if (pods === undefined) return;
  checks.figure(ERASED, pods);
  context.say(`  warning: ${ERASED}: ${pods}`);
}

/**
 * Runs `work`, and skips each workload for whose owner its rotation waits. The block names them, and not the plan,
 * because a pod can appear after the plan.
 */
export async function whileSkippingOwners<T>(context: LaneContext, checks: Checks, work: () => Promise<T>): Promise<T> {
  const skipped = new Set<string>();
  const over = new AbortController();
  const skipping = skipUntil(context, over.signal, skipped);
  try {
    return await work();
  } finally {
    over.abort();
    await skipping;
    if (skipped.size > 0) {
      const names = [...skipped].join(', ');
      checks.figure(LEFT, names);
      context.say(`  warning: ${LEFT}: ${names}. For the steps, run ichor cluster status.`);
    }
  }
}

async function skipUntil(context: LaneContext, over: AbortSignal, skipped: Set<string>): Promise<void> {
  let said: string | undefined;
  while (!over.aborted) {
    // The store is out of reach while its API server restarts.
    const owners = await context.operations().then(awaitedIn, () => []);
    if (context.interrupted?.aborted) return;
    if (owners.length > 0) {
      // This is refused if one of them has gone meanwhile. The next list lacks that one.
      const { code, output } = await context.ichor
        .run(['operation', 'resume', '--skip-workload', owners.join()])
        .catch((error: unknown) => ({ code: 1, output: messageOf(error) }));
      if (code === 0) for (const owner of owners) skipped.add(owner);
      else if (output !== said) context.say(`  waiting: cannot skip ${owners.join(', ')}: ${lastLine(output)}`);
      said = output;
    }
    await context.clock.sleep(LOOK_MS, over).catch(() => undefined);
  }
}

/** A skip also resumes, so an operation that somebody has paused is left alone. */
function awaitedIn(operations: readonly TalosOperation[]): string[] {
  return operations
    .filter(({ spec, status }) => status.reason === 'AwaitingWorkloadRestarts' && !spec.paused)
    .flatMap(({ spec, status }) =>
      (status.caRotation.staleWorkloads?.awaited ?? []).filter((owner) => !spec.skipWorkloads?.includes(owner)),
    );
}
