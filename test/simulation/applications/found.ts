import {
  anApp,
  aScenario,
  CA,
  clusterWith,
  KEY,
  POLL,
  POSTGRES,
  PROMETHEUS,
  READS_ONCE,
  REBOOTS,
  ROLLING_CA,
  VAULT,
  WATCH,
} from './builders.ts';
import type { Scenario } from './scenario.ts';

const PINNED = { placement: 'pinned' } as const;
const SINGLES = ['birch', 'cedar', 'hazel', 'larch', 'maple', 'rowan'].map((name) => anApp({ name, startSeconds: 60 }));

/** The fixed failures that `npm run test:full` repeats. */
export const SAMPLE: Readonly<Record<string, Scenario>> = {
  'a watcher is cut off beside a scrape that works': aScenario('1+0', CA, {
    containers: [[{ ...WATCH, ca: 'never' }, POLL]],
  }),
  'the repair of a workload that is cut off fails': aScenario(
    '1+0',
    CA,
    { kind: 'StatefulSet', strategy: 'OnDelete', containers: [[{ ...POLL, ca: 'never' }]] },
    { mishap: { what: 'failed-repair', stage: 'Done', seconds: 0 } },
  ),
  'a rare caller caches its token beside a sidecar': aScenario('1+0', KEY, {
    past: 'young',
    strategy: 'Recreate',
    containers: [[{ ...POLL, every: 2_400, token: 'never' }], [POLL]],
  }),
  'a workload that Ichor cannot restart caches its token': aScenario('1+0', KEY, {
    kind: 'StatefulSet',
    strategy: 'OnDelete',
    containers: [[{ ...POLL, token: 'never' }]],
  }),
  'a workload that Ichor cannot restart calls rarely, and reads its CA once': aScenario('1+0', ROLLING_CA, {
    kind: 'Database',
    containers: [[{ ...POLL, every: 2_400, ca: 'never' }]],
  }),
  'one workload has a database in an emptyDir, and only their owner can restart two others': clusterWith('1+0', [
    PROMETHEUS,
    POSTGRES,
    VAULT,
  ]),
  'two of three replicas share a node': aScenario('1+1', REBOOTS, { kind: 'StatefulSet', replicas: 3 }, { seed: 28 }),
};

/** The other fixed failures, which run nightly. */
export const FOUND: Readonly<Record<string, Scenario>> = {
  'a workload that has long been unready caches its token': aScenario('1+0', KEY, {
    past: 'sick-replica',
    containers: [[{ ...WATCH, token: 'never' }]],
  }),
  'a budget holds the only replica, which has long been unready': aScenario(
    '1+1',
    REBOOTS,
    {},
    {
      apps: [
        anApp(PINNED),
        anApp({ ...PINNED, name: 'birch', kind: 'StatefulSet', past: 'sick-replica', budget: { maxUnavailable: 1 } }),
      ],
    },
  ),
  'an ordered StatefulSet has ready pods behind a broken one': aScenario('3+0', REBOOTS, {
    kind: 'StatefulSet',
    replicas: 5,
    past: 'sick-replica',
  }),
  "a reboot ends the broken one of an operator's three pods": aScenario(
    '3+1',
    REBOOTS,
    { kind: 'Database', replicas: 3, startSeconds: 60, past: 'crash-loop' },
    { seed: 3175 },
  ),
  'a tied application shares its node with several that move': aScenario(
    '3+0',
    REBOOTS,
    {},
    { apps: [anApp(PINNED), ...SINGLES] },
  ),
  'an application that moves needs one that is tied': aScenario(
    '3+0',
    REBOOTS,
    {},
    {
      apps: [anApp(PINNED), ...SINGLES.map((app) => ({ ...app, needs: 'alder' }))],
    },
  ),
  'a drained workload crashes later': aScenario(
    '1+1',
    REBOOTS,
    { replicas: 2 },
    { mishap: { what: 'crash', stage: 'Dropping', seconds: 0 } },
  ),
  'a client rereads its token every ten minutes': aScenario(
    '1+1',
    KEY,
    { name: 'birch', replicas: 3, containers: [[{ ...POLL, token: 'slowly' }]] },
    { seed: 34 },
  ),
  'the log rolls over before the verdict': aScenario(
    '1+0',
    CA,
    { containers: [[{ ...POLL, every: 30, ca: 'never' }]] },
    { mishap: { what: 'rollover', stage: 'Done', seconds: 100 } },
  ),
  'one of three replicas is down already': aScenario('3+0', REBOOTS, {
    kind: 'Database',
    replicas: 3,
    placement: 'apart',
    past: 'sick-replica',
  }),
  'a standby takes over from a drained leader': aScenario('3+0', REBOOTS, {
    replicas: 2,
    readiness: 'leader',
    strategy: 'Recreate',
  }),
  'a Failed pod hides a budget that allows nothing': aScenario('1+1', REBOOTS, {
    replicas: 2,
    budget: { minAvailable: 2 },
    past: 'failed-pod',
  }),
  'a poller caches the CA beside a watcher that works': aScenario('1+0', CA, {
    containers: [[WATCH, { ...POLL, ca: 'never' }]],
  }),
  'a poller caches its token beside a watcher that works': aScenario('1+0', KEY, {
    kind: 'Database',
    containers: [[WATCH, { ...POLL, token: 'never' }]],
  }),
  "the owner's budget holds an operator's pods": aScenario('1+1', REBOOTS, {
    kind: 'Database',
    replicas: 2,
    budget: { minAvailable: 2 },
  }),
  'a standby takes over during a repair that then fails': {
    seed: 1005,
    controlPlanes: 3,
    workers: 1,
    flags: '--only service-account,etcd',
    apps: [
      {
        name: 'alder',
        kind: 'DaemonSet',
        replicas: 3,
        startSeconds: 10,
        containers: [[{ calls: 'watch', every: 300, token: 'quickly', ca: 'quickly' }]],
        hasRole: true,
        onControlPlanes: true,
      },
      {
        name: 'birch',
        kind: 'StatefulSet',
        replicas: 5,
        startSeconds: 3,
        containers: [[{ calls: 'poll', every: 5, token: 'never', ca: 'never' }]],
        hasRole: true,
        placement: 'local',
        strategy: 'OnDelete',
        past: 'young',
      },
      {
        name: 'cedar',
        kind: 'Deployment',
        replicas: 3,
        startSeconds: 3,
        containers: [
          [{ calls: 'poll', every: 30, token: 'quickly', ca: 'quickly' }],
          [{ calls: 'watch', every: 300, token: 'never', ca: 'slowly' }],
        ],
        hasRole: true,
        readiness: 'leader',
        strategy: 'Recreate',
      },
    ],
    mishap: { what: 'failed-repair', stage: 'Done', seconds: 73 },
    onBlock: 'skip',
  },
  'a workload of which only the leader is ready must restart': aScenario('1+0', '--only kubernetes', {
    replicas: 2,
    readiness: 'leader',
    strategy: 'Recreate',
  }),
  "Ichor's restarts keep a new pod calling until the switch": {
    seed: 5048,
    controlPlanes: 1,
    workers: 0,
    flags: '--only kubernetes --restart-policy needed --compromised',
    apps: [
      {
        name: 'alder',
        kind: 'Deployment',
        replicas: 1,
        startSeconds: 3,
        containers: [[], [{ calls: 'demand', every: 10, token: 'never', ca: 'never' }]],
        hasRole: true,
        readiness: 'api',
        budget: { minAvailable: 1 },
      },
      {
        name: 'birch',
        kind: 'Deployment',
        replicas: 2,
        startSeconds: 25,
        containers: [[{ calls: 'poll', every: 15, token: 'slowly', ca: 'never' }]],
        hasRole: true,
        budget: { minAvailable: 1 },
      },
      {
        name: 'cedar',
        kind: 'Deployment',
        replicas: 2,
        startSeconds: 25,
        containers: [
          [
            { calls: 'watch', every: 300, token: 'quickly', ca: 'never' },
            { calls: 'poll', every: 15, token: 'never', ca: 'quickly', leads: true },
          ],
          [{ calls: 'poll', every: 5, token: 'quickly', ca: 'never' }],
        ],
        hasRole: true,
        past: 'young',
      },
      {
        name: 'maple',
        kind: 'StatefulSet',
        replicas: 5,
        startSeconds: 10,
        containers: [
          [{ calls: 'poll', every: 15, token: 'quickly', ca: 'quickly' }],
          [{ calls: 'poll', every: 15, token: 'quickly', ca: 'never' }],
        ],
        hasRole: true,
      },
    ],
    mishap: { what: 'no-return', stage: 'Accepting', seconds: 45 },
    onAlarm: 'delete',
  },
  'a workload that was never ready is cut off, and then restarted': aScenario('1+0', CA, {
    kind: 'DaemonSet',
    past: 'sick-replica',
    containers: [[{ ...POLL, ca: 'never' }]],
  }),
  'the log keeps only the last calls of a poller beside a watcher': aScenario(
    '1+0',
    CA,
    { containers: [[WATCH, { ...POLL, ca: 'never' }]] },
    { mishap: { what: 'rollover', stage: 'Issuing', seconds: 1 } },
  ),
  'the repair of a workload that is cut off fails, and a rare poll still works': clusterWith(
    '1+0',
    [
      {
        ...{ kind: 'StatefulSet', replicas: 3, startSeconds: 25, isParallel: true, placement: 'local' },
        containers: [
          [
            { ...POLL, ca: 'never' },
            { ...READS_ONCE, calls: 'poll', every: 5 },
            { ...READS_ONCE, calls: 'start', every: 1 },
          ],
        ],
      },
      {
        ...{ kind: 'Database', replicas: 3, startSeconds: 3, past: 'young' },
        containers: [
          [
            { ...POLL, every: 2_400, ca: 'slowly' },
            { ...POLL, every: 5, ca: 'never' },
          ],
        ],
      },
    ],
    { seed: 270_108_002, mishap: { what: 'failed-repair', stage: 'Done', seconds: 170 }, onBlock: 'skip' },
  ),
  "the owner's restart in place leaves a client on an init container's copy of the token": aScenario(
    '1+0',
    `${KEY} --restart-policy rolling`,
    {
      ...{ kind: 'StatefulSet', strategy: 'OnDelete', emptyDir: 'db', initSeconds: 2 },
      containers: [[{ ...READS_ONCE, calls: 'poll', every: 15, usesCopy: true }]],
    },
  ),
  'a workload on a single node does not return': aScenario(
    '1+0',
    REBOOTS,
    {},
    { mishap: { what: 'crash', stage: 'Dropping', seconds: 24 } },
  ),
};
