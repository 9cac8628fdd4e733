// Each case takes a pin's real failure, removes one part of its cause, and expects that no pin excuses what is left.
import { beforeAll, describe, expect, it } from 'vitest';
import { limitOf } from '../tally.ts';
import { POLL } from './builders.ts';
import { LIMITS } from './limits.ts';
import { type Finding, run } from './run.ts';
import type { AppSpec } from './world/model.ts';

type Change = (failure: Finding) => Finding;

const rewritten =
  (pattern: string | RegExp, text: string): Change =>
  (failure) => ({
    ...failure,
    message: failure.message.replace(pattern, text),
    story: failure.story.map((line) => line.replace(pattern, text)),
  });

const without =
  (pattern: RegExp): Change =>
  (failure) => ({ ...failure, story: failure.story.filter((line) => !pattern.test(line)) });

const withApps =
  (more: Partial<AppSpec>): Change =>
  (failure) => {
    const changed = (apps: readonly AppSpec[]) => apps.map((app) => ({ ...app, ...more }));
    return {
      ...failure,
      apps: changed(failure.apps),
      scenario: { ...failure.scenario, apps: changed(failure.scenario.apps) },
    };
  };

const OTHER_CAUSES: Record<string, Record<string, Change>> = {
  "a single node's workload needs over five minutes to start": {
    'the workload starts in time': withApps({ startSeconds: 240 }),
    'the cluster has a worker': (failure) => ({ ...failure, scenario: { ...failure.scenario, workers: 1 } }),
    'no second reboot falls in the outage': without(/Dropping: .*rebooting so/),
    'Ichor waited for much longer': rewritten(/^\S+(?= .*Accepting: .* has rebooted)/, '12:00:00'),
    'Ichor did not wait': rewritten(/^\S+(?= .*Accepting: .* has rebooted)/, '12:25:00'),
    "the last start is much slower than the script's": rewritten(/not \d+ s/, 'not 100 s'),
  },
  'a pod needs over an hour to stop, and the owner resumes without allowing more time': {
    'the pod needs less time': withApps({ stop: 900 }),
    'the pod never stops': without(/has stopped$/),
    'the owner has allowed more time': rewritten('operation resume', 'operation resume --drain-timeout 15m'),
    'the last block is another': rewritten(/: blocked: .*/, ': blocked: etcd has no leader'),
  },
  'a moved pod preempts one that holds data, on a node that does not reboot': {
    'Ichor evicted the pod': rewritten('the preemption of', 'the eviction of'),
    'no drained pod has a higher priority': withApps({ priority: 0 }),
    'no drain came first': without(/: cordoning it /),
  },
  'a moved pod preempts a replica, and a later drain takes the other': {
    'Ichor evicted the first replica': rewritten('stops: preemption', 'stops: eviction'),
    'no drained pod has a higher priority': withApps({ priority: 0 }),
    'the first replica is back': without(/rowan-1 on cp1 is unready/),
  },
  "a client uses an init container's copy, which a restart in place keeps": {
    'the client reads the mounted files': withApps({ containers: [[{ ...POLL, ca: 'never' }]] }),
    'no container was restarted': without(/stops: restart in place/),
  },
  "an init container's files count as data after a power cut": {
    'the node has never lost power': withApps({ hadPowerCut: false }),
    'the volume is empty': withApps({ emptyDirs: [{ name: 'config', holds: 'nothing' }] }),
  },
  "a reboot gives a DaemonSet's crash loop a new pod, which the next node's check counts as ready": {
    'the workload was healthy before': withApps({ past: undefined }),
    'no check fell before the first crash': without(/: (checking its workloads|cordoning it) before/),
    'the pod fails in another way': rewritten(/is in CrashLoopBackOff|has only just restarted/, 'is not ready'),
  },
  'the owner presses Ctrl-C early in a slow reboot': {
    'nobody pressed Ctrl-C': without(/mishap: ctrl-c/),
    'Ichor is still running': without(/ichor operation get/),
  },
  'without a drain, a reboot stops a pod that its StatefulSet cannot create, and the owner aborts and starts again': {
    'the plan did not name the workload': rewritten(/it creates no later pod/g, ''),
    'the owner did not abort': without(/[$] ichor operation abort/),
  },
  'the only ready replicas are tied to one node, beside one that is down': {
    'the plan named no outage': rewritten('Down for a whole reboot', ''),
    'the replicas can move': withApps({ placement: undefined }),
  },
  'a pod that has long been unready restarts in place for the CA, and not for the key': {
    'Ichor did not skip it': without(/have not been ready since before/),
  },
  'a moved pod preempts a replica, and the drain stalls to keep its majority': {
    'no pod was preempted': without(/stops: preemption/),
  },
  'a moved pod preempts a workload, and no reboot waits for that': {
    'Ichor evicted the workload': rewritten('stops: preemption', 'stops: eviction'),
    'no drained pod has a higher priority': withApps({ priority: 0 }),
    'the rotation was blocked meanwhile': rewritten('Issuing: act:', 'Issuing: blocked:'),
    'the preemption belongs to an earlier outage': (failure) => ({
      ...failure,
      story: [
        ...failure.story,
        '15:00:00 birch-r0-p8 on w1 stops: eviction',
        '15:20:00 birch-r0-p9 on w1 is ready (1/1)',
      ],
      message: 'birch was down for 1200 s, not 562 s',
    }),
  },
  "a budget holds a replica, because its neighbour's successor finds no room": {
    'the successor is Pending for another reason': rewritten('Insufficient memory', 'node(s) had untolerated taint'),
    'no budget holds the replica': rewritten(/PodDisruptionBudget \w+/, 'the API server'),
    'the drain evicted no replica': without(/stops: eviction/),
  },
  'the pods without room differ in priority': {
    'their priorities are equal': withApps({ priority: 0 }),
    'the pod had room': without(/no other node can run/),
    'no later eviction kept the drain busy': without(/cedar-\d on cp1 stops/),
    'Ichor had seen before that it has no room': rewritten(
      'storing new CAs for etcd',
      'cp1: no other node can run apps/Deployment/alder',
    ),
  },
  'another moved pod takes the room that Ichor predicted for a pod': {
    'Ichor predicted no room': rewritten('the plan:', 'the plan: Other nodes may have no room for pods of apps/birch.'),
    'no other pod took the room': without(/ alder-/),
    'the pod had no room before the other moved': without(/takes the last room/),
    'the pod had room': without(/no other node can run/),
  },
  'slow starts stall two drains that have evicted a replica without room': {
    'the pods start in time': withApps({ startSeconds: 240 }),
    'the replica has moved': rewritten(/(alder-\S+) on cp1 is ready/, '$1 on w1 is ready'),
    'only one drain evicted the replica': without(/alder-r0-p1 on cp1 stops/),
  },
  'a CSI node plugin calls too rarely for the audit log to show it': {
    'it is no CSI plugin': withApps({ isCsiPlugin: false }),
    'it calls steadily': withApps({ containers: [[{ ...POLL, ca: 'never' }]] }),
  },
  'a workload without a role calls too rarely for the audit log to show it': {
    'it has a role': withApps({ hasRole: true }),
    'it calls steadily': withApps({ containers: [[{ ...POLL, ca: 'never' }]] }),
  },
  'a rare caller caches its CA under the user agent of one that rereads': {
    'the caller is steady': rewritten('poll 2400 s', 'poll 15 s'),
    'the other client has its own container': withApps({
      containers: [[{ ...POLL, every: 2_400, ca: 'never' }], [POLL]],
    }),
  },
  'one of two pollers under one user agent is cut off until it rereads its token': {
    'the other poller has its own container': withApps({ containers: [[{ ...POLL, token: 'slowly' }], [POLL]] }),
    'Ichor calls the workload working': rewritten('is Unknown', 'is Working'),
  },
};

describe.each(Object.entries(OTHER_CAUSES))('the pin "%s"', (name, changes) => {
  let failure: Finding;

  beforeAll(async () => {
    const { scenario, rules } = LIMITS[name];
    failure = (await run(scenario)).failures.find(({ rule }) => rules.includes(rule));
  });

  it.each(Object.entries(changes))('does not excuse its failure if %s', (_, change) => {
    expect(limitOf(LIMITS, failure)).toBe(name);
    expect(limitOf(LIMITS, change(failure))).toBeUndefined();
  });
});
