import { talosHas } from '../../../pkg/machineconfig/index.ts';
import type { Checks } from '../checks.ts';
import type { LaneContext } from '../model.ts';
import type { Machine } from '../readings.ts';
import { isSent, planesOf } from '../rotate.ts';
import type { Watched } from '../tally.ts';
import { type Sample, type Sampled, STAGES } from './etcd-samples.ts';

/** Checks the rolling reboot: at most one Node is cordoned or unreachable at a time, and etcd loses no member. */
export function checkRoll(context: LaneContext, checks: Checks, rotated: Sampled): void {
  const { cordonedAtOnce, lostMembers, answered, boots } = rotated.watched;
  const planes = planesOf(context);
  const cordons = 'at most one Node is cordoned at a time';
  if (answered.nodes === 0) checks.missed(cordons, 'the Nodes could not be listed');
  else checks.that(cordons, cordonedAtOnce <= 1, `${cordonedAtOnce} at once`);
  checkOneDown(context, checks, rotated.watched);
  const members = 'no etcd loses a member';
  if (answered.members < 2) checks.missed(members, 'the members could not be listed');
  else checks.that(members, lostMembers.length === 0, lostMembers.join(', ') || `${answered.members} lists, none lost`);
  for (const plane of planes) checkReboots(checks, rotated, plane.name, maySpare(context, plane));
  if (planes.some((plane) => maySpare(context, plane))) {
    const spared = planes.filter(({ name }) => !boots[name] && hasStayedUp(rotated, name));
    checks.figure('spared by --reboots needed', spared.map(({ name }) => name).join(', ') || 'none');
  }
  checkWorkers(context, checks, rotated);
}

/** Checks that no two control planes were down together, where there are two. */
export function checkOneDown(context: LaneContext, checks: Checks, { silentAtOnce }: Watched): void {
  if (planesOf(context).length < 2) return;
  checks.that('at most one control plane is unreachable at a time', silentAtOnce <= 1, `${silentAtOnce} at once`);
}

function maySpare({ reboots }: LaneContext, { talos }: Machine): boolean {
  return reboots !== 'always' && talosHas(talos, 'etcdRestartsItself');
}

/** Every requested reboot must show as a new boot ID. Two reboots between two readings look like one. */
function checkReboots(checks: Checks, rotated: Sampled, name: string, isSparing: boolean): void {
  const what = `${name} rebooted only as requested, ${isSparing ? 'at most' : 'two or'} three times`;
  const asked = rotated.trail.filter((line) => line.machine === name && isSent(line, 'reboot'));
  const samples = rotated.samples.filter(({ machine }) => machine === name);
  const seen = Math.max(rotated.watched.boots[name] ?? 0, new Set(samples.map(({ bootId }) => bootId)).size - 1);
  const ignored = asked.find(({ stage }) => isSameBootAround(samples, stage));
  const found = `${asked.length} requested, ${seen} observed`;
  const isInRange = (isSparing || asked.length >= 2) && asked.length <= 3;
  if (ignored) checks.that(what, false, `${found}; the boot ID did not change in ${ignored.stage}`);
  else if (!isInRange || seen > asked.length) checks.that(what, false, found);
  else if (seen < asked.length || hasStayedUp(rotated, name) === undefined) checks.missed(what, found);
  else checks.that(what, true, found);
}

/** Whether a boot ID from before the reboot of a stage was read again in a later stage. */
function isSameBootAround(samples: readonly Sample[], stage: string): boolean {
  const order = ['start', ...STAGES, 'end'];
  const isLater = ({ at }: Sample): boolean => order.indexOf(at) > order.indexOf(stage);
  // A stage may have more configs after its reboot, so only its first sample is sure to be from before it.
  const before = samples.find(({ at }) => at === stage) ?? samples.findLast((each) => !isLater(each));
  return before !== undefined && before.bootId === samples.find(isLater)?.bootId;
}

/** Whether a node ended the rotation in the boot in which it began. Undefined if either was not read. */
function hasStayedUp({ samples }: Sampled, name: string): boolean | undefined {
  const [start, end] = ['start', 'end'].map((at) => samples.find((each) => each.machine === name && each.at === at));
  return start && end && start.bootId === end.bootId;
}

function checkWorkers({ machines }: LaneContext, checks: Checks, rotated: Sampled): void {
  const what = 'no worker rebooted';
  const workers = machines.filter(({ role }) => role === 'worker').map(({ name }) => name);
  const rebooted = workers.filter((name) => rotated.watched.boots[name] || hasStayedUp(rotated, name) === false);
  const unread = workers.filter((name) => hasStayedUp(rotated, name) === undefined);
  if (rebooted.length > 0) checks.that(what, false, rebooted.join(', '));
  else if (unread.length > 0) checks.missed(what, `no boot ID from ${unread.join(', ')}`);
  else if (workers.length > 0) checks.that(what, true, `${workers.length} workers, none`);
}
