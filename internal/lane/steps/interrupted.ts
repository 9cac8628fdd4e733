import { type AuditLine, untilAudit } from '../audit.ts';
import type { Checks } from '../checks.ts';
import { type IchorRun, lastLine } from '../ichor.ts';
import { type LaneContext, NotDone, type Step } from '../model.ts';
import { checkNoneUnderWay } from '../operations.ts';
import { checkWhole, isSent, planesOf, rotateArgs } from '../rotate.ts';
import type { Watched } from '../tally.ts';
import { watchCluster } from '../watch.ts';

/**
 * Kills ichor just after it records a reboot and again during the reboot, then aborts before the point of no return.
 */
export const interrupted: Step = {
  id: 'interrupted',
  title: 'Kill ichor twice during the first reboot of an etcd rotation, then abort the rotation',
  stands: ['second list, 2'],
  disturbs: 'reboots one or two control planes, and kills ichor with SIGKILL meanwhile',
  needs: ['before'],
  async run(context, checks) {
    if (context.controller !== undefined && context.controller.kill === undefined) {
      throw new NotDone('needs --kill-controller');
    }
    const before = await trustFiles(context);
    const watch = watchCluster(context);
    const machine = await killTwice(context, checks);
    checkOneAtATime(checks, await watch.stop(), machine);
    await abandon(context, checks, before);
  },
};

/** Kills ichor twice around one reboot of an etcd CA rotation. Returns the name of the rebooted control plane. */
async function killTwice(context: LaneContext, checks: Checks): Promise<string | undefined> {
  // With a controller, search the audit log from this fixed position after every CLI restart. The controller keeps
  // logging while the CLI is down, so those entries would otherwise be missed.
  const from = context.controller === undefined ? undefined : (await context.audit()).length;
  const first = await startAndAwait(context, from, (line) => line.effect === 'reboot' && line.phase === 'before');
  first.run.kill();
  await context.controller?.kill?.();
  await first.run.ended;
  const machine = first.line?.machine;
  checks.that(
    'ichor was killed just after it recorded a reboot',
    machine !== undefined,
    machine ?? lastLine(first.run.output()),
  );
  if (machine === undefined) return undefined;
  const second = await startAndAwait(context, from, (line) => isSent(line, 'reboot') || line.effect === 'uncordon');
  second.run.kill();
  await context.controller?.kill?.();
  await second.run.ended;
  checks.that(
    'it resumed with the same node and was killed during the reboot',
    second.line?.machine === machine,
    second.line === undefined ? lastLine(second.run.output()) : `${second.line.effect} ${second.line.machine}`,
  );
  const third = await startAndAwait(context, from, (line) => line.effect === 'uncordon' && line.phase === 'after');
  checks.that(
    'it resumed again and uncordoned that node',
    third.line?.machine === machine,
    third.line === undefined ? lastLine(third.run.output()) : `uncordoned ${third.line.machine}`,
  );
  const paused = await context.ichor.run(['operation', 'pause']);
  checks.that('the rotation can be paused while it runs', paused.code === 0, lastLine(paused.output));
  third.run.kill();
  await third.run.ended;
  return machine;
}

interface Awaited {
  readonly run: IchorRun;
  readonly line: AuditLine | undefined;
}

async function startAndAwait(
  context: LaneContext,
  from: number | undefined,
  fits: (line: AuditLine) => boolean,
): Promise<Awaited> {
  const seen = from ?? (await context.audit()).length;
  // Pass --drain always, because this step waits for an uncordon and a single node is not cordoned otherwise.
  const run = context.ichor.start([...rotateArgs(['etcd']), '--drain', 'always']);
  const { audit, clock } = context;
  const line = await untilAudit({ audit, clock, seen, fits, over: () => run.isOver() });
  if (context.interrupted?.aborted) await run.ended;
  context.interrupted?.throwIfAborted();
  return { run, line };
}

function checkOneAtATime(checks: Checks, watched: Watched, machine: string | undefined): void {
  checks.that(
    'no second control plane went down while the first was rebooting',
    watched.silentAtOnce <= 1,
    `${watched.silentAtOnce} at once`,
  );
  checks.that(
    'the node rebooted once, or twice if the first request did arrive',
    machine !== undefined && [1, 2].includes(watched.boots[machine] ?? 0),
    Object.entries(watched.boots)
      .map(([name, times]) => `${name} ${times}`)
      .join(', ') || 'none rebooted',
  );
}

/** Deletes a rotation that is paused in Accepting, and checks that every node is rolled back and nothing is left. */
async function abandon(context: LaneContext, checks: Checks, before: Record<string, string>): Promise<void> {
  const { ichor, clock } = context;
  const stood = await ichor.run(['operation', 'get', '-o', 'json']);
  const deleted = await ichor.run(['operation', 'delete', '--yes']);
  checks.that(
    'a rotation that is paused in Accepting can be deleted',
    deleted.code === 0 && /"stage":\s*"Accepting"/.test(stood.output),
    lastLine(deleted.output),
  );
  await checkNoneUnderWay(context, checks);
  const status = await ichor.run(['cluster', 'status']);
  checks.that(
    'the rollback is complete (no drift, no operation)',
    status.output.includes('no drift') && status.output.includes('no operation is in progress'),
    `exit code ${status.code}`,
  );
  const deadline = clock.monotonic() + 120_000;
  let now = await trustFiles(context);
  while (JSON.stringify(now) !== JSON.stringify(before) && clock.monotonic() < deadline) {
    context.interrupted?.throwIfAborted();
    await clock.sleep(1_000);
    now = await trustFiles(context);
  }
  for (const [name, trusted] of Object.entries(now)) {
    checks.that(`ca.crt of ${name} is restored`, trusted === before[name], trusted.slice(0, 40));
  }
  await checkWhole(context, checks);
}

async function trustFiles(context: LaneContext): Promise<Record<string, string>> {
  const files = planesOf(context).map(async (machine) => {
    const trusted = await context.readings.etcdTrustFile(machine).catch((error: Error) => [error.message]);
    return [machine.name, trusted.join(', ')] as const;
  });
  return Object.fromEntries(await Promise.all(files));
}
