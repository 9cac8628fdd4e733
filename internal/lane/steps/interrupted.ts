import { type AuditLine, untilAudit } from '../audit.ts';
import type { Checks } from '../checks.ts';
import { hasProgress, type IchorRun, lastLine } from '../ichor.ts';
import { type LaneContext, NotDone, type Step } from '../model.ts';
import { checkNoneUnderWay } from '../operations.ts';
import { checkWhole, isSent, planesOf } from '../rotate.ts';
import type { Watched } from '../tally.ts';
import { whileWatching } from '../watch.ts';

/**
 * The Talos CA adds a hand-off, which nobody completes without `--follow`. So the rotation stops before its point of no
 * return, however late this step acts. `--drain always` cordons a single node too, whose uncordon the step waits for.
 */
const ROTATE = ['cluster', 'rotate', '--only', 'etcd,talos', '--yes', '--drain', 'always'];

/**
 * Kills ichor just after it records a reboot and again during the reboot, then aborts before the point of no return.
 */
export const interrupted: Step = {
  id: 'interrupted',
  title: 'Kill ichor twice during the first reboot for a new etcd and Talos CA, then abort the rotation',
  stands: ['second list, 2'],
  disturbs: 'reboots at least one control plane, and kills ichor with SIGKILL meanwhile',
  needs: ['before'],
  async run(context, checks) {
    if (context.controller !== undefined && context.controller.kill === undefined) {
      throw new NotDone('needs --kill-controller');
    }
    const before = await trustFiles(context);
    const { result, watched } = await whileWatching(context, () => killTwice(context, checks));
    checkOneAtATime(checks, watched, result.machine);
    await abandon(context, checks, before);
    if (result.isMissed) throw new NotDone('the rotation reached its hand-off before ichor was killed twice');
  },
};

/** The control plane that rebooted first, and whether a run of ichor ended by itself before its kill. */
interface Killed {
  readonly machine: string | undefined;
  readonly isMissed: boolean;
}

/**
 * Kills ichor twice around one reboot, and pauses the rotation after it. Every search of the audit log starts at a
 * fixed position, because an earlier run or the controller may already have written the entry.
 */
async function killTwice(context: LaneContext, checks: Checks): Promise<Killed> {
  const start = (await context.audit()).length;
  const first = await runAndKill(context, (run) => entryOf(context, run, start, isReboot));
  const machine = first.line?.machine;
  checks.that('ichor recorded a reboot before the first kill', machine !== undefined, machine ?? first.said);
  if (machine === undefined) return { machine, isMissed: false };
  const from = (await context.audit()).findIndex((line, index) => index >= start && isReboot(line));
  const second = await runAndKill(context, (run) =>
    entryOf(context, run, from, (line) => isSent(line, 'reboot') || line.effect === 'uncordon'),
  );
  checks.that(
    'it resumed with the same node before the second kill',
    second.line?.machine === machine,
    second.line === undefined ? second.said : `${second.line.effect} ${second.line.machine}`,
  );
  const third = context.ichor.start(ROTATE);
  try {
    const line = await entryOf(context, third, from, ({ effect }) => effect === 'uncordon');
    const isBack = line?.machine === machine && (await isUncordoned(context, third, machine));
    checks.that('it resumed again and uncordoned that node', isBack, isBack ? machine : lastLine(third.output()));
    // The pause also spares the other control planes their reboots, if it comes in time.
    const paused = await context.ichor.run(['operation', 'pause']);
    checks.that('the rotation can be paused', paused.code === 0, lastLine(paused.output));
  } finally {
    await stop(context, third);
  }
  return { machine, isMissed: first.isMissed || second.isMissed };
}

function isReboot({ effect, phase }: AuditLine): boolean {
  return effect === 'reboot' && phase === 'before';
}

interface Attempt {
  readonly line: AuditLine | undefined;
  /** The last line that ichor printed. */
  readonly said: string;
  readonly isMissed: boolean;
}

/** Starts or resumes the rotation. Kills ichor, and the controller if there is one, when `wait` ends. */
async function runAndKill(
  context: LaneContext,
  wait: (run: IchorRun) => Promise<AuditLine | undefined>,
): Promise<Attempt> {
  const run = context.ichor.start(ROTATE);
  let line: AuditLine | undefined;
  try {
    line = await wait(run);
  } finally {
    await stop(context, run);
  }
  context.interrupted?.throwIfAborted();
  await context.controller?.kill?.();
  const { code, output } = await run.ended;
  return { line, said: lastLine(output), isMissed: code === AT_HAND_OFF };
}

/** The exit code of a rotation that waits for its hand-off. */
const AT_HAND_OFF = 5;

/** After Ctrl-C, ichor is left to finish its step and release its node. */
async function stop({ interrupted }: LaneContext, run: IchorRun): Promise<void> {
  if (!interrupted?.aborted) run.kill();
  await run.ended;
}

/** Waits for an audit entry, and for this run to have taken the rotation up, so that a kill interrupts real work. */
function entryOf(
  { audit, clock }: LaneContext,
  run: IchorRun,
  seen: number,
  fits: (line: AuditLine) => boolean,
): Promise<AuditLine | undefined> {
  const counts = (line: AuditLine): boolean => fits(line) && hasProgress(run.output());
  return untilAudit({ audit, clock, seen, fits: counts, over: () => run.isOver() });
}

/** Reads the Node, because a kill can come between an uncordon and the audit entry that confirms it. */
async function isUncordoned({ readings, clock }: LaneContext, run: IchorRun, machine: string): Promise<boolean> {
  for (;;) {
    const wasOver = run.isOver();
    const nodes = await readings.nodes().catch(() => []);
    if (nodes.some(({ name, cordoned }) => name === machine && !cordoned)) return true;
    if (wasOver) return false;
    await clock.sleep(250);
  }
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

/** Aborts the paused rotation, and checks that every node is rolled back and nothing is left. */
async function abandon(context: LaneContext, checks: Checks, before: Record<string, string>): Promise<void> {
  const { ichor, clock } = context;
  const aborted = await ichor.run(['operation', 'abort', '--yes']);
  checks.that('the paused rotation can be aborted', aborted.code === 0, lastLine(aborted.output));
  // There is no rollback to wait for, and the advice on an unfinished rotation follows the report.
  if (aborted.code !== 0) return;
  await checkNoneUnderWay(context, checks);
  // The abort may have come while the next control plane was rebooting.
  await checkWhole(context, checks);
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
  const status = await ichor.run(['cluster', 'status']);
  checks.that(
    'the rollback is complete (no drift, no operation)',
    status.output.includes('no drift') && status.output.includes('no operation is in progress'),
    `exit code ${status.code}`,
  );
}

async function trustFiles(context: LaneContext): Promise<Record<string, string>> {
  const files = planesOf(context).map(async (machine) => {
    const trusted = await context.readings.etcdTrustFile(machine).catch((error: Error) => [error.message]);
    return [machine.name, trusted.join(', ')] as const;
  });
  return Object.fromEntries(await Promise.all(files));
}
