import { describe, expect, it } from 'vitest';
import { CALLER, callersOf } from '../../../test/builders/calls.ts';
import { outcomeOf } from './outcome.ts';
import { outcomesOf } from './rows.ts';

// Times are in seconds. The operation starts at -200, Issuing at 0, cp1 switches at 20 and cp2 at 60. It ends at 90.
const SWITCH = { operationAt: -200_000, from: 0, until: 300_000 };
const LEFT = { owner: 'shop/StatefulSet/app', action: 'Left' };

function every(step: number, from: number, to: number, more = {}) {
  return Array.from({ length: Math.floor((to - from) / step) + 1 }, (_, index) => ({
    at: from + index * step,
    ...more,
  }));
}

const watch = (at: number, end?: number, more = {}) => ({ at, end, isWatch: true, ...more });

/** Judges a workload by these requests, or without a log. */
function judge(requests: object[] | undefined, { now = 400, log = {}, pods = [{}], ...state } = {}) {
  const callers = callersOf(requests ?? []);
  const oldPods = pods.map((pod) => ({
    ...{ secret: 'ca', switch: SWITCH, ...pod, name: `shop/${pod.name ?? 'a'}` },
    ...callers.programsOf('shop', { ...CALLER, ...pod }),
  }));
  const startedAt = new Map(Object.entries({ cp1: 20_000, cp2: 60_000 }));
  const whole = { startedAt, completeSince: -3_600_000, endsAt: now * 1_000, outages: [], hasFailed: false };
  const moment = { now: now * 1_000, completedAt: 90_000, log: requests && { ...whole, ...log } };
  return outcomeOf({ record: LEFT, oldPods, ...state }, moment);
}

const certificates = [{ name: 'kubernetes', new: 'ab'.repeat(32) }];
const rowOf = (record) =>
  outcomesOf({ metadata: { uid: 'u' }, status: { caRotation: { certificates, workloads: [record] } } }).items[0];

const STEADY = every(9, -880, 50);
const AROUND_REBOOT = STEADY.filter(({ at }) => at < -300 || at > -100);
const SCRAPES = every(30, -700, 400);
const SIDECAR = [watch(-100, 60, { agent: 'sidecar' }), watch(70, undefined, { agent: 'sidecar' })];
const AT_START = every(1, -999, -996, { agent: 'Go-http-client/2.0' });
const NODES = every(60, -880, 50, { resource: 'nodes' });
const STARTED = { pods: [{ startedAt: -1_000_000 }] };
const stoppedAt = (seconds) => ({ log: { stops: new Map([['cp2', [seconds * 1_000]]]) } });
const ANSWERING = { log: { continuesAfter: () => true } };
const FAILED = { completeSince: Infinity, hasFailed: true };

describe('a workload with a pod from before the change', () => {
  it.each([
    ['called steadily until the last server switched', STEADY, 'CutOff'],
    ['did so beside a sidecar that works', [...STEADY, ...SIDECAR], 'CutOff'],
    [
      'did so except while no server ran',
      AROUND_REBOOT,
      'CutOff',
      { log: { outages: [{ from: -285_000, to: -110_000 }] } },
    ],
    [
      'did so since it started during the operation, like the pod before it',
      [...every(9, -880, -160, { pod: 'earlier' }), ...every(9, -140, 50)],
      'CutOff',
      { pods: [{ startedAt: -150_000 }] },
    ],
    ['did so unlike the pod before it', every(9, -140, 50), 'Unknown', { pods: [{ startedAt: -150_000 }] }],
    ['called only as it started, beside a program that works', [...AT_START, ...SIDECAR], 'Working', STARTED],
    [
      'did so under a name of its own, as a slow poller does',
      [{ at: -999, agent: 'OpenAPI-Generator/python' }, ...SIDECAR],
      'Unknown',
      STARTED,
    ],
    ['called only as it started', AT_START, 'Unknown', STARTED],
    ['called as it started, beside a program that is cut off', [...AT_START, watch(-100, 60)], 'CutOff', STARTED],
    [
      'called as it started and once more',
      [...AT_START, { at: -500, agent: 'Go-http-client/2.0' }, ...SIDECAR],
      'Unknown',
      STARTED,
    ],
    [
      'called as it started, in a container of its own',
      [...AT_START, ...SIDECAR],
      'Unknown',
      { pods: [{ startedAt: -1_000_000, tokenContainers: 2 }] },
    ],
    [
      'called as it started, a moment ago',
      [{ at: -40 }, watch(70, undefined, { agent: 'sidecar' })],
      'Unknown',
      { pods: [{ startedAt: -45_000 }] },
    ],
    ['closed its watch during the switch', [watch(-100, 5)], 'Unknown'],
    ['did so, and scrapes', [watch(-100, 5), ...SCRAPES], 'Unknown'],
    [
      'came back between two restarts, and then closed its watch',
      [watch(-100, 4), watch(25, 35)],
      'Unknown',
      stoppedAt(4),
    ],
    [
      'last watched early in a long operation',
      [watch(-4_000)],
      'Unknown',
      { pods: [{ switch: { ...SWITCH, operationAt: -4_100_000 } }] },
    ],
    [
      'polled and watched in a log that is too short for a habit',
      [...every(9, -20, 10), watch(70)],
      'Unknown',
      { log: { completeSince: -20_000 } },
    ],
    ['closed its watch while the server still answered', [watch(-100, 50), ...SCRAPES], 'Unknown', ANSWERING],
    ['did so between two watches', [watch(-300, -100), watch(-100, 50)], 'CutOff', ANSWERING],
    ['lost its watch when the log shows a stop', [watch(-100, 5)], 'CutOff', stoppedAt(4)],
    ['did not renew its watch while it could', [watch(-300, -200), watch(-200, -60)], 'Unknown'],
    ['may not have had the time to replace an old watch', [watch(-900), ...SCRAPES], 'Unknown', stoppedAt(-20)],
    ['had closed its watch, beside a program that works', [watch(-900, -800), ...SIDECAR], 'Working'],
    ['watches on demand, beside a program that works', [watch(-900, -800), watch(-500, -400), ...SIDECAR], 'Unknown'],
    ['lost its watch to a restart that the log does not show', [watch(-900)], 'Unknown'],
    ['did so beside a program that works', [watch(-900), ...SIDECAR], 'Working'],
    ['lost its watch to an earlier restart of the operation', [watch(-190)], 'Unknown', stoppedAt(-170)],
    ['lost it to a restart just before the switch', [watch(-190)], 'CutOff', stoppedAt(-20)],
    ['has paused for long before', AROUND_REBOOT, 'Unknown'],
    ['called only while the operation ran', every(9, -140, 50), 'Unknown', { pods: [{ startedAt: -210_000 }] }],
    ['had a burst of calls', every(9, -250, 50), 'Unknown'],
    [
      'called only at its start, just before the switch',
      every(1, -10, 10),
      'Unknown',
      { pods: [{ startedAt: -10_000 }] },
    ],
    ['fell silent before the switch', every(9, -900, -120), 'Unknown'],
    ['never calls', [], 'Unknown'],
    ['called once, beside a sidecar that works', [{ at: -2_000 }, ...SIDECAR], 'Unknown'],
    ['has called since', [...STEADY, { at: 390 }], 'Working'],
    ['watched', [watch(-100, 60)], 'CutOff'],
    ['watched a server that was killed', [watch(-100)], 'CutOff'],
    ['was between two watches', [watch(-130, -70), watch(-70, -10)], 'CutOff'],
    ['watched, and now only scrapes', [watch(-100, 60), ...SCRAPES], 'CutOff'],
    [
      'did so since one of its containers restarted',
      [watch(-100, 60), ...SCRAPES],
      'Unknown',
      { pods: [{ restartedAt: 70_000 }] },
    ],
    ['polled too, and now only watches', [watch(-100, 60), watch(70), ...STEADY], 'CutOff'],
    ['polled two resources, and now neither', [...NODES, ...STEADY], 'CutOff'],
    ['polled two resources, and now only one', [...NODES, ...SCRAPES], 'Unknown'],
    ['did so beside a watch that works', [...NODES, ...SCRAPES, watch(-100, 60), watch(70)], 'Unknown'],
    ['did so with a missed call', [...NODES.toSpliced(5, 1), ...SCRAPES], 'Unknown'],
    [
      'did so, and may have lost the lead',
      [...NODES, ...SCRAPES, ...every(2, -880, 400, { agent: 'main/1 leader-election', resource: 'leases' })],
      'Working',
    ],
    ['had given up one of two polls before the switch', [...NODES.slice(0, 10), ...SCRAPES], 'Working'],
    [
      'polls, and asked for another resource in bursts',
      [...[-900, -700, -400, -200, 0].flatMap((at) => every(3, at, at + 20, { resource: 'pods' })), ...SCRAPES],
      'Working',
    ],
    ['had closed its one watch', [watch(-20, -10), ...SCRAPES], 'Working'],
    ['had stopped watching', [watch(-900, -800), watch(-800, -700), ...SCRAPES], 'Working'],
    [
      'reconnected to a server that had switched, before the last one did',
      [watch(30, undefined, { node: 'cp1' })],
      'Working',
    ],
    ['reconnected only to a server that had yet to switch', [watch(30)], 'CutOff'],
    [
      'watches a server whose start is implausibly early',
      [watch(30)],
      'Unknown',
      { log: { startedAt: new Map([['cp2', -900_000]]) } },
    ],
    ['has had no server to call', STEADY, 'Unknown', { log: { outages: [{ from: 65_000, to: 390_000 }] } }],
    ['is on a node that is down', STEADY, 'Unknown', { pods: [{ isNodeDown: true }] }],
    ['is silent in a filtered log', STEADY, 'Unknown', { log: { completeSince: Infinity } }],
    ['only scrapes in a log that has rolled over', every(30, 100, 400), 'Unknown', { log: { completeSince: 100_000 } }],
    ['watches in a log that has rolled over', [watch(390)], 'Working', { log: { completeSince: 100_000 } }],
  ])('that %s', (...[, requests, expected, options]) => {
    const { outcome, isFailing = false } = judge(requests, options);

    expect([outcome, isFailing]).toEqual([expected, expected === 'CutOff']);
  });

  it('names the secret only if there is one that it can lack', () => {
    expect(judge(STEADY, { pods: [{ secret: 'key' }] }).reason).toContain('since the service-account key');
    expect(judge(STEADY, { pods: [{}, { secret: 'key' }] }).reason).toContain('since the rotation');
  });

  it('awaits the slower of two polls, and names it if it stays away, even after the log has rolled over', () => {
    const first = judge([...NODES, ...every(30, -700, 100)], { now: 100 });
    const later = { now: 600, log: { completeSince: 150_000 } };
    const record = judge(every(30, 150, 600), { ...later, record: first });

    expect(first).toMatchObject({ outcome: 'Unknown', isPending: true });
    expect(rowOf(record)).toMatchObject({ outcome: 'Unknown', reason: expect.stringContaining('polling nodes') });
    expect(rowOf(record).command).toContain('rollout restart');
    expect(judge([{ at: 590, resource: 'nodes' }], { ...later, record }).outcome).toBe('Working');
  });

  it('says why a log was not read, while it waits and afterwards', () => {
    const log = { ...FAILED, problem: 'the audit log of cp1 is unread (it was too slow to read)' };

    for (const now of [100, 900]) expect(judge([], { log, now }).reason).toContain('too slow to read');
  });

  it('says that a filtered log turns the alarm off', () => {
    expect(judge(STEADY, { log: { completeSince: Infinity } }).reason).toContain('no alarm is possible');
  });

  it.each([
    ['polled', STEADY, 250],
    ['watched', [watch(-100, 60)], 820],
  ])(
    'that %s is pending at first, and is not forgotten if a read fails and the log rolls over',
    (_what, requests, now) => {
      const first = judge(requests, { now: 100 });
      const record = judge([], { now: 120, record: first, log: FAILED });
      const log = { completeSince: 150_000 };

      expect(rowOf(first)).toMatchObject({ outcome: 'Unknown', isPending: true, note: 'check again after 00:03 UTC' });
      expect(rowOf(first).command).toBeUndefined();
      expect(judge([], { now: now - 20, record, log }).isPending).toBe(true);
      expect(judge([], { now, record, log }).outcome).toBe('CutOff');
      expect(judge([], { now: 1_100, record, log: FAILED }).isPending).toBeUndefined();
    },
  );

  it.each([
    ['this release', judge(STEADY)],
    ['0.7.0', { ...LEFT, outcome: 'CutOff', isFailing: true, silentPods: ['shop/a'] }],
  ])('that %s found cut off stays so without the logs, until that pod calls or is replaced', (_release, record) => {
    expect(judge(undefined, { record })).toMatchObject(record);
    expect(judge([], { record, log: { completeSince: 350_000 } })).toMatchObject(record);
    expect(judge([{ at: 390 }], { record }).outcome).toBe('Working');
    expect(judge(undefined, { record, pods: [] }).outcome).toBe('Working');
  });

  it('stays cut off until the last of many pods is replaced', () => {
    const pods = Array.from({ length: 50 }, (_, index) => ({ name: `p${index}` }));
    const record = judge(
      pods.map(({ name }) => watch(-100, 60, { pod: name })),
      { pods },
    );

    expect(record.silentPrograms).toHaveLength(1);
    expect(judge([{ at: 390, pod: 'p49' }], { record, pods: pods.slice(-1) }).outcome).toBe('CutOff');
  });

  it('is unknown once it calls again, if its standby never has', () => {
    const pods = [{}, { name: 'standby' }];

    expect(judge([{ at: 390 }], { pods, record: judge(STEADY, { pods }) }).outcome).toBe('Unknown');
  });

  it.each(['CutOff', 'Down'])('keeps the alarm %s while one of its two polls is silent', (outcome) => {
    const record = { ...judge([...NODES, ...STEADY]), outcome };
    const later = (calls) => judge([...NODES, ...STEADY, ...calls], { record });

    expect(later([{ at: 390 }])).toMatchObject({ outcome: 'CutOff', isFailing: true });
    expect(later([{ at: 390 }, { at: 390, resource: 'nodes' }]).outcome).toBe('Working');
  });

  it('is dismissed by a new skip annotation, which the advice limits to this rotation', () => {
    const record = judge(STEADY);

    expect(rowOf(record).dismissal).toMatch(/annotate statefulset\/app \S+=for-abababababab .*--field-manager=flux/);
    expect(rowOf({ ...record, owner: 'db/Other/Cluster/pg' }).dismissal).toContain('annotate its pods');
    expect(rowOf(judge(STEADY, { record, hasSkipAnnotation: true }))).toMatchObject({
      isFailing: false,
      isDismissed: true,
    });
  });

  it.each(['Left', 'Drained'])(
    'is not dismissed, or told to add, the annotation that prevented its restart (%s)',
    (action) => {
      const record = judge(STEADY, { record: { ...LEFT, action }, hasSkipAnnotation: true });

      expect(judge(STEADY, { record, hasSkipAnnotation: true }).isFailing).toBe(true);
      expect(rowOf(record).dismissal).toBeUndefined();
    },
  );

  it('fails as networking until it calls, or for as long as its CNI plugin may have old credentials', () => {
    expect(judge([], { isNetworking: true }).isFailing).toBe(true);
    expect(judge([watch(-100, 60)], { isNetworking: true, now: 100 }).isFailing).toBeUndefined();
    expect(judge([{ at: 390 }], { isNetworking: true }).isFailing).toBeUndefined();
    expect(judge([{ at: 390 }], { isNetworking: true, copiesCredentials: true }).isFailing).toBe(true);
  });

  it('keeps its step after a leak, although it works', () => {
    expect(judge([{ at: 390 }], { isLeak: true })).toMatchObject({ outcome: 'Working', hasOldCa: true });
  });

  it('gets the step to restart if it is unready because it is cut off', () => {
    const shortfall = { text: 'its pod is not ready', isCertain: true, isOfOldPods: true };

    expect(rowOf(judge(STEADY, { shortfall })).command).toContain('rollout restart');
  });
});
