import { reboots } from './builders.ts';
import { ERASES_DATA } from './checks/data.ts';
import { fullScenarioOf } from './full-clusters.ts';
import { explainedBy, LONG_OUTAGE, type Outage } from './long-outage.ts';
import { drainsOf, type Pin, timesOf, told } from './pin.ts';
import type { Finding } from './run.ts';
import type { AppSpec } from './world/model.ts';

/** Its pods move one at a time, which makes the drain of cp1 long. */
const SLOW_SET = { kind: 'StatefulSet', replicas: 3, startSeconds: 180, startsOn: ['cp1', 'cp1', 'cp1'] } as const;

const SLOW_POD = { startSeconds: 360, startsOn: ['cp1'] };

const priorityOf = ({ priority = 0 }: AppSpec): number => priority;

const isPlannedWithoutRoom = (failure: Finding, { name }: AppSpec): boolean =>
  told(failure, `may have no room for pods of [^.]*\\b${name}\\b`);

const evictedIn = (part: Finding): AppSpec[] =>
  part.scenario.apps.filter(({ name }) => told(part, ` ${name}-\\S+ on \\S+ stops: eviction`));

/** The drain in which an outage began, up to its reboot. */
function drainOf(outage: Outage): Finding {
  const earlier = drainsOf(outage.before).at(-1)?.story ?? [];
  const end = outage.story.findIndex((line) => /: (rebooting so|stopping its drain)/.test(line));
  return { ...outage, story: [...earlier, ...outage.story.slice(0, end + 1)] };
}

/** For how long a drain evicted other pods after this one, if Ichor then first saw that it has no room. */
function restOfDrain(outage: Outage): number {
  const drain = drainOf(outage);
  const [, node] = / on (\S+) stops: eviction/.exec(outage.story[0]) ?? [];
  const noRoom = `${node}: no other node can run .*/${outage.apps[0].name}\\b`;
  if (!told(drain, noRoom) || told(outage.before, noRoom)) return 0;
  return timesOf(drain, 'stops: eviction').at(-1) - outage.beganAt;
}

/** The time from a preemption by a drained pod until the last node returned that rebooted during the outage. */
function preemptedFor(outage: Outage): number {
  const [app] = outage.apps;
  const preemption = ` ${app.name}-\\S+ on \\S+ stops: preemption`;
  const index = outage.story.findIndex((line) => RegExp(preemption).test(line));
  if (index < 0 || told(outage, ': blocked: ')) return 0;
  const drain = drainsOf({ ...outage, story: [...outage.before.story, ...outage.story.slice(0, index)] }).at(-1);
  if (drain === undefined || !evictedIn(drain).some((each) => priorityOf(each) > priorityOf(app))) return 0;
  const [preemptedAt] = timesOf(outage, preemption);
  // The script's outage may be none, so the pod's last start counts too.
  return (timesOf(outage, ' has rebooted ').at(-1) ?? preemptedAt) - preemptedAt + app.startSeconds;
}

/** Whether the pod that lost its data was preempted after a drain had evicted one of a higher priority. */
function isDisplaced(failure: Finding): boolean {
  const [drain, [app]] = [drainsOf(failure).at(-1), failure.apps];
  const isPreempted = failure.message.startsWith('the preemption of ');
  return isPreempted && drain !== undefined && evictedIn(drain).some((each) => priorityOf(each) > priorityOf(app));
}

/** Whether the workload's other replica is missing because a drained pod preempted it. */
function lacksPreemptedReplica(failure: Finding): boolean {
  const [app] = failure.apps;
  const preempted = drainsOf(failure).some(
    (drain) =>
      told(drain, ` ${app.name}-\\S+ on \\S+ stops: preemption`) &&
      evictedIn(drain).some((each) => priorityOf(each) > priorityOf(app)),
  );
  const count = (what: string): number => timesOf(failure, ` ${app.name}-\\S+ on \\S+ is ${what} \\(`).length;
  return preempted && count('unready') > count('ready');
}

/** Whether a drain stopped for a slow start, and had evicted a replica that only the drained node had room for. */
function stallsBesideReplica(drain: Finding, failure: Finding): boolean {
  const [, node] = /(\S+): cordoning it /.exec(drain.story[0]);
  const [, minutes = 5] = /--drain-timeout (\d+)m/.exec(drain.scenario.flags) ?? [];
  const isSlow = ({ name, startSeconds }: AppSpec): boolean =>
    startSeconds > Number(minutes) * 60 && told(drain, `stopping its drain: .*/${name} has not come back`);
  const cannotMove = (app: AppSpec): boolean =>
    app.replicas > 1 &&
    isPlannedWithoutRoom(failure, app) &&
    !told(drain, ` ${app.name}-\\S+ on (?!${node} )\\S+ is ready`);
  return evictedIn(drain).some(isSlow) && evictedIn(drain).some(cannotMove);
}

/** The known limits of drains on nodes with little room. */
export const ROOM_PINS: Readonly<Record<string, Pin>> = {
  'a moved pod preempts a workload, and no reboot waits for that': {
    scenario: reboots(
      '1+1',
      [
        { memory: 5, priority: 100, startsOn: ['cp1'] },
        { memory: 5, startSeconds: 240, startsOn: ['w1'] },
      ],
      { bootSeconds: 300 },
    ),
    rules: [LONG_OUTAGE],
    when: explainedBy(preemptedFor),
  },
  'a moved pod preempts one that holds data, on a node that does not reboot': {
    scenario: reboots('1+1', [
      { memory: 5, priority: 100, startsOn: ['cp1'] },
      { memory: 5, emptyDir: 'db', startsOn: ['w1'] },
    ]),
    rules: [ERASES_DATA],
    when: isDisplaced,
  },
  'a moved pod preempts a replica, and a later drain takes the other': {
    scenario: {
      ...reboots('3+0', [
        { memory: 5, priority: 100, startSeconds: 60, startsOn: ['cp3'] },
        { kind: 'StatefulSet', memory: 1, startSeconds: 25, startsOn: ['cp3'] },
        { memory: 5, priority: 100, startsOn: ['cp2'] },
        { replicas: 2, memory: 1, startsOn: ['cp2', 'cp2'] },
        { memory: 1, startSeconds: 120, startsOn: ['cp1'] },
        { kind: 'StatefulSet', memory: 3, priority: 1_000, startsOn: ['cp1'] },
        { kind: 'StatefulSet', replicas: 2, memory: 1, startSeconds: 60, placement: 'local', startsOn: ['cp3', 'cp1'] },
      ]),
      seed: 7_360_000,
      bootSeconds: 120,
    },
    rules: ['W1 the plan names an unavoidable outage'],
    when: lacksPreemptedReplica,
  },
  'a moved pod preempts a replica, and the drain stalls to keep its majority': {
    scenario: fullScenarioOf(9_310_285),
    rules: [LONG_OUTAGE],
    when: explainedBy((outage) => {
      const drain = drainOf(outage);
      const stall = 'stopping its drain: .*would take the majority from \\S+/(\\w+) ';
      const [, held] = RegExp(stall).exec(drain.story.at(-1)) ?? [];
      return held && told(drain, ` ${held}-\\S+ on \\S+ stops: preemption`)
        ? timesOf(drain, stall)[0] - outage.beganAt
        : 0;
    }),
  },
  'the pods without room differ in priority': {
    scenario: reboots('1+1', [
      { memory: 5, startsOn: ['cp1'] },
      { memory: 8, priority: 1_000, startsOn: ['w1'] },
      SLOW_SET,
      { memory: 3, priority: 100, startsOn: ['cp1'] },
    ]),
    rules: [LONG_OUTAGE],
    when: explainedBy((outage) => {
      const lacking = evictedIn(drainOf(outage)).filter((app) => isPlannedWithoutRoom(outage.before, app));
      const isLacking = isPlannedWithoutRoom(outage.before, outage.apps[0]);
      return isLacking && new Set(lacking.map(priorityOf)).size > 1 ? restOfDrain(outage) : 0;
    }),
  },
  'another moved pod takes the room that Ichor predicted for a pod': {
    scenario: reboots(
      '1+2',
      [
        { memory: 2, startsOn: ['cp1'] },
        { memory: 5, startsOn: ['cp1'] },
        { memory: 6, startsOn: ['w1'] },
        { memory: 3, startsOn: ['w2'] },
        SLOW_SET,
      ],
      { seed: 2 },
    ),
    rules: [LONG_OUTAGE],
    when: explainedBy((outage) => {
      const [[app], drain] = [outage.apps, drainOf(outage)];
      const tookRoom = ({ name }: AppSpec): boolean =>
        timesOf(drain, ` ${name}-\\S+ on \\S+ stops: eviction`)[0] <= outage.beganAt &&
        told(drain, ` ${name}-\\S+ takes the last room for ${app.name}-`);
      const wasToFit = !isPlannedWithoutRoom(outage.before, app);
      return wasToFit && outage.scenario.apps.some(tookRoom) ? restOfDrain(outage) : 0;
    }),
  },
  "a budget holds a replica, because its neighbour's successor finds no room": {
    scenario: reboots('1+1', [
      { replicas: 2, memory: 3, budget: { maxUnavailable: 1 }, startsOn: ['cp1', 'cp1'] },
      { memory: 8, startsOn: ['w1'] },
    ]),
    rules: ['W4 no drain begins that cannot end'],
    when: (failure) =>
      evictedIn(failure).some(
        ({ name, replicas }) =>
          replicas > 1 &&
          failure.message.includes(`is held by PodDisruptionBudget ${name}`) &&
          RegExp(`its pod ${name}-\\S+ cannot be scheduled: [^/]*/[^/]* Insufficient `).test(failure.message),
      ),
  },
  'slow starts stall two drains that have evicted a replica without room': {
    scenario: reboots('1+1', [{ replicas: 2, memory: 5, startsOn: ['cp1', 'w1'] }, SLOW_POD, SLOW_POD, SLOW_POD]),
    rules: ['W8 Ichor ends without help if the script does'],
    when(failure) {
      const { message, story } = failure;
      const blockedAt = story.findIndex((line) => line.endsWith(`: blocked: ${message}`));
      const drains = drainsOf({ ...failure, story: story.slice(0, blockedAt + 1) }).slice(-2);
      const stalls = drains.filter((drain) => stallsBesideReplica(drain, failure));
      return message.includes('stopped its drain twice') && stalls.length === 2;
    },
  },
};
