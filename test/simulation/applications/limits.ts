import {
  anApp,
  aScenario,
  CA,
  CSI_PLUGIN,
  DEFAULT_CA,
  KEY,
  POLL,
  READS_ONCE,
  REBOOTS,
  ROLLING_CA,
  WATCH,
} from './builders.ts';
import { CORPUS } from './corpus/stored.ts';
import { withDatabases } from './databases.ts';
import { DRAIN_PINS } from './drain-limits.ts';
import { type Pin, pin, timesOf, told } from './pin.ts';
import { ROOM_PINS } from './room-limits.ts';
import type { Finding } from './run.ts';
import { plainScenarioOf, scenarioOf } from './scenario.ts';
import { SCRIPT_PINS } from './script-limits.ts';
import type { ClientSpec } from './world/model.ts';

/** The clients of the container that the message names. */
const containerOf = ({ apps, message }: Finding): readonly ClientSpec[] =>
  apps[0].containers[/^container (\d)/.exec(message)?.[1]] ?? [];

const losesLogAtSwitch = (failure: Finding): boolean =>
  failure.scenario.mishap?.stage === 'Issuing' && told(failure, 'mishap: rollover');

/** Whether a drain or a reboot stopped a pod of this application before the owner aborted. */
const wasStoppedBeforeAbort = (failure: Finding, name: string): boolean =>
  timesOf(failure, ` ${name}-.* stops: (eviction|reboot)`)[0] <= timesOf(failure, '[$] ichor operation abort')[0];

/** Whether the client in the message polls in a container where only some pollers reread a file. */
function isBesidePollerThatWorks(failure: Finding): boolean {
  const pollers = containerOf(failure).filter(({ calls }) => calls === 'poll' && failure.message.includes('(poll'));
  return ['token', 'ca'].some((file) => new Set(pollers.map((each) => each[file] === 'never')).size > 1);
}

/** Whether a container has a steady poller that a new service-account key does not cut off. */
const keepsPolling = (clients: readonly ClientSpec[]): boolean =>
  clients.some(({ calls, every, token }) => calls === 'poll' && every <= 60 && token === 'quickly');

const STOPPED_POLLING = / is Unknown: .* since the service-account key was replaced, and it has stopped polling/;

/** A workload that Ichor leaves to its owner. */
const LEFT = { kind: 'StatefulSet', strategy: 'OnDelete' } as const;
const CHECK_PASSES = 'W2 the check fails while a workload that Ichor left is cut off';
const RARE_TOKEN = { containers: [[POLL, { ...POLL, every: 2_400, token: 'never' }]] } as const;

const CUT_OFF = 'W10 a new CA cuts off no workload that Ichor left';
const DAILY = { containers: [[{ ...POLL, every: 86_400, ca: 'never' }]] } as const;

/** Whether no client of the application calls within the hour of the audit log that Ichor reads. */
const callsRarely = ({ apps: [{ containers }] }: Finding): boolean =>
  containers.flat().every(({ calls, every }) => calls === 'poll' && every > 3_600);

const COPYING = { containers: [[{ ...READS_ONCE, usesCopy: true }]], initSeconds: 2, emptyDir: 'db' } as const;

const PINS: Readonly<Record<string, Pin>> = {
  "a client uses an init container's copy, which a restart in place keeps": {
    scenario: aScenario('1+0', DEFAULT_CA, COPYING),
    rules: [CUT_OFF, 'W2 a spared workload keeps the API'],
    when: (failure) =>
      containerOf(failure).some(({ usesCopy }) => usesCopy) &&
      told(failure, ` container \\d of ${failure.apps[0].name}-\\S+ on \\S+ stops: `),
  },
  "an init container's files count as data after a power cut": {
    scenario: aScenario('1+0', REBOOTS, {
      ...{ initSeconds: 2, hadPowerCut: true },
      emptyDirs: [{ name: 'config', holds: 'init-file' }],
    }),
    rules: ['W9 a rotation asks only about a loss'],
    when: ({ apps: [{ hadPowerCut, emptyDirs = [] }] }) =>
      hadPowerCut === true && emptyDirs.some(({ holds }) => holds === 'init-file'),
  },
  'a pod that has long been unready restarts in place for the CA, and not for the key': {
    scenario: withDatabases(scenarioOf(9_310_282)),
    rules: ['W2 a spared workload keeps the API'],
    when: (failure) =>
      failure.message.includes('rereads its token never') &&
      told(failure, ` of ${failure.apps[0].name}-\\S+ on \\S+ stops: restart in place`) &&
      told(failure, `have not been ready since before the rotation: .*/${failure.apps[0].name}\\b`),
  },
  'a CSI node plugin calls too rarely for the audit log to show it': {
    scenario: aScenario('1+0', DEFAULT_CA, { ...CSI_PLUGIN, ...DAILY }),
    rules: [CUT_OFF],
    when: (failure) => failure.apps[0].isCsiPlugin && callsRarely(failure),
  },
  'a workload without a role calls too rarely for the audit log to show it': {
    scenario: aScenario('1+0', DEFAULT_CA, { ...DAILY, hasRole: false }),
    rules: [CUT_OFF, 'W2 a spared workload keeps the API'],
    when: (failure) => !failure.apps[0].hasRole && callsRarely(failure),
  },
  'a rare caller caches its token under the user agent of one that rereads': {
    scenario: {
      ...aScenario('1+0', KEY, {}),
      apps: [
        anApp({ ...RARE_TOKEN, past: 'young', strategy: 'Recreate' }),
        anApp({ ...RARE_TOKEN, ...LEFT, name: 'birch' }),
      ],
    },
    rules: ['W2 working means connected', 'W2 a spared workload keeps the API', CHECK_PASSES],
    when: (failure) =>
      failure.scenario.flags.includes('service-account') &&
      failure.message.includes('(poll 2400 s; rereads its token never') &&
      containerOf(failure).some(({ token }) => token !== 'never'),
  },
  'one of two pollers under one user agent is cut off': {
    scenario: aScenario('1+0', CA, { containers: [[POLL, { ...POLL, every: 30, ca: 'never' }]] }),
    rules: ['W3 a lost API raises an alarm'],
    when: (failure) => isBesidePollerThatWorks(failure) && failure.message.includes(' is Unknown'),
  },
  'a rare caller caches its CA under the user agent of one that rereads': {
    scenario: aScenario('1+0', ROLLING_CA, {
      kind: 'Database',
      containers: [[POLL, { ...POLL, every: 2_400, ca: 'never' }]],
    }),
    rules: ['W2 working means connected', CHECK_PASSES],
    when: (failure) =>
      /\(poll 2400 s; .* its CA never\).* called the API since the Kubernetes CA/.test(failure.message) &&
      containerOf(failure).some(({ calls, ca }) => calls !== 'start' && ca !== 'never'),
  },
  'one of two pollers under one user agent is cut off until it rereads its token': {
    scenario: { ...CORPUS.get('mixed-34'), flags: `${KEY} --skip-workload apps/cedar` },
    rules: ['W3 a lost API raises an alarm'],
    when: (failure) =>
      /\(poll \d+ s; rereads its token slowly/.test(failure.message) &&
      STOPPED_POLLING.test(failure.message) &&
      keepsPolling(containerOf(failure)),
  },
  'the log loses the habit of a poller beside a watcher that works': {
    scenario: aScenario(
      '1+0',
      ROLLING_CA,
      { kind: 'Database', containers: [[WATCH, { ...POLL, ca: 'never' }]] },
      { mishap: { what: 'rollover', stage: 'Issuing', seconds: 15 } },
    ),
    rules: ['W2 working means connected', CHECK_PASSES],
    when: (failure) =>
      losesLogAtSwitch(failure) &&
      /\(poll .* its CA never\)/.test(failure.message) &&
      containerOf(failure).some(({ calls, ca }) => calls === 'watch' && ca !== 'never'),
  },
  'a poller began long after the first call of its user agent': {
    scenario: aScenario('1+0', `${KEY} --skip-workload apps/alder`, {
      kind: 'Database',
      past: 'young',
      startSeconds: 120,
      containers: [[WATCH, { ...POLL, token: 'never', leads: true }]],
    }),
    rules: ['W3 a lost API raises an alarm'],
    when: ({ apps: [{ startSeconds, containers }], message }) =>
      startSeconds >= 60 &&
      containers[/^container (\d) of \w+ \(poll/.exec(message)?.[1]]?.some(({ leads }) => leads) &&
      message.includes('has not been seen to reconnect'),
  },
  'a steady client stops by itself at the switch': {
    scenario: aScenario('1+0', CA, { containers: [[{ ...POLL, endsAt: 415 }]] }),
    rules: ['W3 a healthy workload raises no alarm'],
    when(failure) {
      const { apps, message } = failure;
      const applies = timesOf(failure, 'ichor, (Issuing|Dropping): act: .*(applying|keys on|to apply was lost)');
      const ends = timesOf(failure, ` ${apps[0].name}-\\S+ the .* is done$`);
      return message.includes(' is CutOff') && ends.some((end) => applies.some((at) => Math.abs(at - end) <= 120));
    },
  },
  'a client with short watches stops by itself minutes before the switch': {
    scenario: plainScenarioOf(20_118),
    rules: ['W3 a healthy workload raises no alarm'],
    when(failure) {
      const [{ name, containers }] = failure.apps;
      const [switchAt] = timesOf(failure, 'entering Issuing');
      const ends = timesOf(failure, ` ${name}-\\S+ the watch .* is done$`);
      return (
        failure.message.includes(' is CutOff') &&
        containers
          .flat()
          .some(({ calls, every, endsAt }) => calls === 'watch' && every === 60 && endsAt !== undefined) &&
        ends.some((end) => end < switchAt && switchAt - end <= 300)
      );
    },
  },
  'an old crash loop looks ready in a new pod': {
    scenario: plainScenarioOf(3042),
    rules: ['W3 a healthy workload raises no alarm'],
    when: (failure) =>
      failure.message.includes(' is Down') &&
      failure.apps.some(
        ({ name, past }) => past === 'crash-loop' && told(failure, ` ${name}-.*before its first crash`),
      ),
  },
  'a drained replica does not return, and the rotation after an abort counts the rest': {
    scenario: aScenario(
      '1+1',
      '--only kubernetes,etcd --restart-policy system',
      { kind: 'StatefulSet', replicas: 3, containers: [[WATCH]] },
      { seed: 3246, mishap: { what: 'no-return', stage: 'Pending', seconds: 0 }, onBlock: 'start-again' },
    ),
    rules: ['W2 working means ready', 'W3 a workload that is down raises an alarm'],
    when: (failure) =>
      failure.scenario.mishap?.what === 'no-return' &&
      told(failure, '[$] ichor operation abort') &&
      failure.message.includes('it has called the API'),
  },
  'an operator never lifts the budget of its only pod': {
    scenario: aScenario('1+1', REBOOTS, { kind: 'Database', onControlPlanes: true, budget: { minAvailable: 1 } }),
    rules: ['W4 no drain begins that cannot end'],
    when: ({ apps, message }) =>
      message.includes('removed its own cordon') &&
      apps.some(({ kind, replicas }) => kind === 'Database' && replicas === 1),
  },
  "a DaemonSet's only ready pod is on a control plane": {
    scenario: aScenario('1+1', REBOOTS, { kind: 'DaemonSet', past: 'sick-replica' }, { seed: 3045 }),
    rules: ['W1 the plan names an unavoidable outage'],
    when: ({ apps: [{ kind, past }], message }) =>
      kind === 'DaemonSet' && past !== undefined && message.startsWith('the reboot'),
  },
  'a drained pod does not return, and the owner aborts and starts again': {
    scenario: aScenario(
      '1+1',
      REBOOTS,
      { onControlPlanes: true },
      { mishap: { what: 'no-return', stage: 'Pending', seconds: 0 }, onBlock: 'start-again' },
    ),
    rules: ['W3 a workload that is down raises an alarm'],
    when: (failure) =>
      failure.message.endsWith('is not listed') &&
      wasStoppedBeforeAbort(failure, failure.apps[0].name) &&
      timesOf(failure, 'mishap: (no-return|crash|replica-fails)')[0] <=
        timesOf(failure, '[$] ichor operation abort')[0],
  },
  'a Recreate Deployment recovers after the plan': {
    scenario: aScenario('1+0', '--only kubernetes,service-account', {
      replicas: 3,
      strategy: 'Recreate',
      past: 'sick-replica',
    }),
    rules: ['W1 the plan names an unavoidable outage'],
    when: ({ apps: [{ strategy, past }], message }) =>
      strategy === 'Recreate' && past === 'sick-replica' && message.startsWith('the rollout'),
  },
  'the log is lost while the API servers switch': {
    scenario: {
      seed: 1177,
      controlPlanes: 3,
      workers: 0,
      flags: `${DEFAULT_CA} --skip-workload apps/alder,apps/birch`,
      apps: [
        {
          name: 'alder',
          kind: 'Database',
          replicas: 2,
          startSeconds: 10,
          containers: [[{ calls: 'poll', every: 60, token: 'quickly', ca: 'quickly' }]],
          hasRole: true,
          budget: { minAvailable: 2 },
          past: 'young',
        },
        {
          name: 'birch',
          kind: 'Database',
          replicas: 3,
          startSeconds: 3,
          containers: [
            [
              { calls: 'watch', every: 300, token: 'never', ca: 'never' },
              { calls: 'poll', every: 15, token: 'slowly', ca: 'quickly' },
            ],
          ],
          hasRole: true,
          placement: 'local',
          past: 'young',
        },
      ],
      mishap: { what: 'rollover', stage: 'Issuing', seconds: 35 },
      onBlock: 'skip',
    },
    rules: ['W3 a lost API raises an alarm'],
    when: (failure) => losesLogAtSwitch(failure) && / is Unknown: .*an audit log is incomplete/.test(failure.message),
  },
};

/** The failures of safety rules that the search still finds. `docs/development/known-limits.md` describes each. */
export const LIMITS = Object.fromEntries(
  Object.entries({ ...PINS, ...SCRIPT_PINS, ...DRAIN_PINS, ...ROOM_PINS }).map(([name, limit]) => [name, pin(limit)]),
);
