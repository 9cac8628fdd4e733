import { type AuditLine, untilAudit } from '../audit.ts';
import type { Checks } from '../checks.ts';
import { hasProgress, type IchorRun, lastLine } from '../ichor.ts';
import { type LaneContext, NotDone, type Step } from '../model.ts';
import { checkNoneUnderWay } from '../operations.ts';
import { acceptLosses } from '../owners.ts';
import { readUntil } from '../patience.ts';
import type { Machine } from '../readings.ts';
import { checkWhole, isSent, planesOf } from '../rotate.ts';
import type { Watched } from '../tally.ts';
import { whileWatching } from '../watch.ts';
import { checkOneDown } from './roll.ts';
import { historyText } from './trust-files.ts';

/**
 * The Talos CA adds a hand-off, which nobody completes without `--follow`. So the rotation stops before its point of no
 * return, however late this step acts. `--drain always` cordons a single node too, whose uncordon the step waits for.
 * `--reboots always` gives it a reboot to interrupt on any version of Talos.
 */
const ROTATE = [
  'cluster',
  'rotate',
  '--only',
  'etcd,talos',
  '--restart-policy',
  'never',
  '--yes',
  '--reboots',
  'always',
  '--drain',
  'always',
];

/**
 * Kills ichor just after it records a reboot and again during the reboot, then aborts before the point of no return.
 */
export const interrupted: Step = {
  id: 'interrupted',
  title: 'Kill ichor twice during the first reboot for a new etcd and Talos CA, then abort the rotation',
  disturbs:
    'drains and reboots at least one control plane, which erases the emptyDirs and bare pods there, and kills ichor with SIGKILL meanwhile',
  needs: ['before'],
  async run(context, checks) {
    if (context.controller !== undefined && context.controller.kill === undefined) {
      throw new NotDone('needs --kill-controller');
    }
    await acceptLosses(context, checks, 'always');
    const before = await Promise.all(planesOf(context).map((machine) => readPlane(context, machine)));
    const { result, watched } = await whileWatching(context, () => killTwice(context, checks));
    checkOneDown(context, checks, watched);
    checkUncordon(checks, watched, result);
    await checkReboot(
      context,
      checks,
      watched,
      before.find(({ machine }) => machine.name === result.machine),
    );
    if (result.isMissed) checks.missed('ichor was killed twice', 'the rotation reached its hand-off first');
    await abandon(context, checks, before, watched);
  },
};

/** The control plane that rebooted first, and whether a run of ichor ended by itself before its kill. */
interface Killed {
  readonly machine: string | undefined;
  readonly isMissed: boolean;
  /** Whether that node was read as cordoned after a kill, and as uncordoned after the last resume. */
  readonly wasCordoned?: boolean;
  readonly isBack?: boolean;
}

/** A control plane before the rotation. */
interface Plane {
  readonly machine: Machine;
  readonly bootId: string;
  readonly trust: readonly string[];
}

async function readPlane({ readings }: LaneContext, machine: Machine): Promise<Plane> {
  return { machine, bootId: await readings.bootId(machine), trust: await readings.etcdTrustFile(machine) };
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
  const readCordon = async (): Promise<boolean> =>
    (await context.readings.nodes()).some(({ name, cordoned }) => name === machine && cordoned);
  const wasCordonedFirst = await readCordon().catch(() => false);
  const from = (await context.audit()).findIndex((line, index) => index >= start && isReboot(line));
  const second = await runAndKill(context, (run) =>
    entryOf(context, run, from, (line) => isSent(line, 'reboot') || line.effect === 'uncordon'),
  );
  checks.that(
    'it resumed with the same node before the second kill',
    second.line?.machine === machine,
    second.line === undefined ? second.said : `${second.line.effect} ${second.line.machine}`,
  );
  // A kill holds the rotation, so the cordon can be read. A single API server may have to return first.
  const wasCordoned = wasCordonedFirst || (await readUntil(context, readCordon)) === true;
  const third = context.ichor.start(ROTATE);
  let isBack: boolean;
  try {
    const line = await entryOf(context, third, from, ({ effect }) => effect === 'uncordon');
    isBack = line?.machine === machine && (await isUncordoned(context, third, machine));
    if (!isBack) checks.that(UNCORDONED, false, lastLine(third.output()));
    // The pause also spares the other control planes their reboots, if it comes in time.
    const paused = await context.ichor.run(['operation', 'pause']);
    checks.that('the rotation can be paused', paused.code === 0, lastLine(paused.output));
  } finally {
    await stop(context, third);
  }
  return { machine, isMissed: first.isMissed || second.isMissed, wasCordoned, isBack };
}

const UNCORDONED = 'it resumed again and uncordoned that node';

function checkUncordon(checks: Checks, { cordoned }: Watched, { machine = '', wasCordoned, isBack }: Killed): void {
  if (!isBack) return;
  if (wasCordoned || cordoned.includes(machine)) checks.that(UNCORDONED, true, machine);
  else checks.missed(UNCORDONED, `${machine} was never seen cordoned`);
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

async function checkReboot(context: LaneContext, checks: Checks, { boots }: Watched, plane?: Plane): Promise<void> {
  if (plane === undefined) return;
  const what = 'the node rebooted once, or twice if the first request did arrive';
  const { name } = plane.machine;
  const now = await readUntil(context, () => context.readings.bootId(plane.machine));
  if (now === undefined) return checks.missed(what, `no boot ID from ${name}`);
  const times = Math.max(boots[name] ?? 0, Number(now !== plane.bootId));
  checks.that(what, times === 1 || times === 2, `${name} ${times}`);
}

/** Aborts the paused rotation, and checks that every node is rolled back and nothing is left. */
async function abandon(
  context: LaneContext,
  checks: Checks,
  before: readonly Plane[],
  watched: Watched,
): Promise<void> {
  const { ichor, readings } = context;
  const aborted = await ichor.run(['operation', 'abort', '--yes']);
  checks.that('the paused rotation can be aborted', aborted.code === 0, lastLine(aborted.output));
  // There is no rollback to wait for, and the advice on an unfinished rotation follows the report.
  if (aborted.code !== 0) return;
  await checkNoneUnderWay(context, checks);
  // The abort may have come while the next control plane was rebooting.
  await checkWhole(context, checks);
  for (const { machine, trust } of before) {
    const what = `ca.crt of ${machine.name} is restored`;
    const isRestored = (file: readonly string[]): boolean => file.join() === trust.join();
    const now = await readUntil(context, () => readings.etcdTrustFile(machine), isRestored);
    if (now === undefined) checks.missed(what, 'it could not be read');
    else if (isRestored(now) && (watched.trustFiles[machine.name] ?? []).every(isRestored))
      checks.missed(what, 'it was never seen changed');
    else checks.that(what, isRestored(now), historyText([now]));
  }
  const status = await ichor.run(['cluster', 'status']);
  checks.that(
    'ichor reports no drift and no operation',
    status.output.includes('no drift') && status.output.includes('no operation is in progress'),
    `exit code ${status.code}`,
  );
}
