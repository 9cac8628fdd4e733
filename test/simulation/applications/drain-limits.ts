import { aScenario, during, POLL, reboots, WATCH } from './builders.ts';
import { withDatabases } from './databases.ts';
import { withObstacles } from './obstacles.ts';
import { type Pin, timesOf, told } from './pin.ts';
import { plainScenarioOf, scenarioOf } from './scenario.ts';

const PLAN = 'W1 the plan names an unavoidable outage';

/** The known limits of drains that meet an obstacle. */
export const DRAIN_PINS: Readonly<Record<string, Pin>> = {
  "the owner's cordon keeps out a pod that has no room elsewhere": {
    scenario: reboots('1+1', [{ placement: 'large' }], { cordoned: 'cp1' }),
    rules: ['W5 a block leaves nothing down for a cordon'],
    when: (failure) =>
      told(failure, 'already cordoned; draining it') &&
      !told(failure, 'the owner uncordons') &&
      failure.apps[0]?.placement === 'large',
  },
  "a webhook's refusal hides a budget that allows no eviction": {
    scenario: reboots('1+1', [{ placement: 'pinned', budget: { minAvailable: 1 }, webhook: { code: 400 } }]),
    rules: ['W4 no drain begins that cannot end'],
    when: (failure) =>
      failure.apps.some(
        ({ name, budget, webhook }) => budget && webhook && told(failure, `${name}-\\S+ is held by the API server`),
      ),
  },
  'a restart takes the last ready pod of a DaemonSet whose crash loop looked ready in the plan': {
    scenario: withObstacles(plainScenarioOf(20_245)),
    rules: [PLAN],
    when: ({ apps: [{ kind, past }], message }) =>
      kind === 'DaemonSet' && past === 'crash-loop' && /^the eviction .* leaves 0 of/.test(message),
  },
  "a reboot gives a DaemonSet's crash loop a new pod, which the next node's check counts as ready": {
    scenario: reboots('3+1', [{ kind: 'DaemonSet', past: 'crash-loop' }], { seed: 73_120_007, onBlock: 'skip' }),
    rules: ['W8 Ichor ends without help if the script does'],
    when: (failure) =>
      failure.apps.some(({ name, past }) => {
        const [, pod] =
          RegExp(`come back: .*its pod (${name}-\\S+) (is in CrashLoop|has only just)`).exec(failure.message) ?? [];
        const [readyAt] = timesOf(failure, ` ${pod} on \\S+ is ready [(]`);
        const [crashedAt] = timesOf(failure, ` ${pod} on \\S+ is unready [(]`);
        const checks = timesOf(failure, ': (checking its workloads|cordoning it) before its reboot');
        return past === 'crash-loop' && checks.some((at) => readyAt <= at && at <= crashedAt);
      }),
  },
  'a reboot gives a crash loop a new pod, and the next drain evicts it before its first crash': {
    scenario: aScenario(
      '3+0',
      '--only kubernetes,etcd',
      {
        past: 'crash-loop',
        startSeconds: 25,
        containers: [
          [
            { ...WATCH, every: 60, ca: 'never' },
            { ...POLL, leads: true },
          ],
        ],
      },
      { seed: 270_100_031 },
    ),
    rules: ['W8 Ichor ends without help if the script does'],
    when: (failure) =>
      failure.apps.some(
        ({ name, past }) =>
          past === 'crash-loop' &&
          RegExp(`come back: .*its pod ${name}-\\S+ (is in CrashLoop|has only just)`).test(failure.message) &&
          told(failure, ` ${name}-\\S+ on \\S+ stops: eviction, before its first crash`),
      ),
  },
  'the owner presses Ctrl-C early in a slow reboot': {
    scenario: reboots('1+1', [{ placement: 'pinned', startSeconds: 120 }], {
      ...during('reboot', 'ctrl-c', 10),
      bootSeconds: 120,
    }),
    rules: ['W7 a rebooted node is released'],
    when(failure) {
      const commands = failure.story.findLastIndex((line) => line.includes(' $ ichor cluster rotate'));
      const last = { ...failure, story: failure.story.slice(commands) };
      return (
        told(last, 'mishap: ctrl-c') &&
        told(last, 'waiting to return \\S+ to service') &&
        told(last, '[$] ichor operation get')
      );
    },
  },
  'without a drain, a reboot stops a pod that its StatefulSet cannot create, and the owner aborts and starts again': {
    scenario: aScenario(
      '3+0',
      '--only etcd --drain never',
      { name: 'cedar', kind: 'StatefulSet', replicas: 2, placement: 'local', past: 'sick-replica', hasRole: false },
      { seed: 9_310_107, onBlock: 'start-again' },
    ),
    rules: ['W3 a workload that is down raises an alarm'],
    when(failure) {
      const [{ name }] = failure.apps;
      const [stoppedAt] = timesOf(failure, ` ${name}-\\S+ on \\S+ stops: reboot`);
      const wasAnnounced = told(failure, `may not come back: .*/${name} .*it creates no later pod`);
      return (
        failure.message.endsWith('is not listed') &&
        wasAnnounced &&
        stoppedAt <= timesOf(failure, '[$] ichor operation abort')[0]
      );
    },
  },
  'the only ready replicas are tied to one node, beside one that is down': {
    scenario: withDatabases(scenarioOf(9_310_236)),
    rules: ['W1 a degraded workload keeps a ready pod'],
    when(failure) {
      const [{ name, placement, past }] = failure.apps;
      const wasAnnounced = told(failure, `Down for a whole reboot of their node: .*\\b${name}\\b`);
      return placement === 'local' && past === 'sick-replica' && wasAnnounced;
    },
  },
  'a workload loses its other replicas after the plan': {
    scenario: reboots('1+1', [{ replicas: 2, placement: 'apart' }], during('drain', 'replica-fails', 0)),
    rules: [PLAN],
    when(failure) {
      const [{ name, readiness }] = failure.apps;
      const isCutOff = readiness === 'api' && told(failure, ` ${name}-.* container 0 loses the API`);
      const hasFailed = told(failure, ` ${name}-\\S+ on \\S+ (fails|stops: power loss)`);
      return failure.message.includes(' leaves 0 of ') && (isCutOff || hasFailed);
    },
  },
};
