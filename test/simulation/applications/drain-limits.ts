import { during, reboots } from './builders.ts';
import { withObstacles } from './obstacles.ts';
import { type Pin, timesOf, told } from './pin.ts';
import { plainScenarioOf, scenarioOf } from './scenario.ts';

const PLAN = 'W1 the plan names an unavoidable outage';
const MOVES = 'W5 a pod that moves is down for about its start';
const TIED = 'W5 a tied pod is down for about the reboot';

/** The known limits of drains that meet an obstacle. */
export const DRAIN_PINS: Readonly<Record<string, Pin>> = {
  'a pod finds no room early in a long drain': {
    scenario: reboots('1+1', [
      { placement: 'large' },
      { needs: 'alder' },
      { placement: 'pinned', stop: 360, graceSeconds: 600 },
    ]),
    rules: [TIED, MOVES],
    when(failure) {
      const [own] = failure.apps;
      const roomless = failure.rule === TIED ? own : failure.scenario.apps.find(({ name }) => name === own.needs);
      const { name, placement } = roomless ?? {};
      const learnedAt = timesOf(failure, `no other node can run .*/${name}\\b`).at(-1);
      return placement === 'large' && learnedAt >= timesOf(failure, 'cordoning it before').at(-1);
    },
  },
  'several replicas have no room elsewhere': {
    scenario: reboots('1+1', [
      { placement: 'large', replicas: 3 },
      { replicas: 4, startSeconds: 120 },
    ]),
    rules: [TIED, PLAN],
    when(failure) {
      const [{ name, placement, replicas }] = failure.apps;
      const cordonedAt = timesOf(failure, 'cp1: (cordoning it before|already cordoned)').at(-1);
      const evictions = timesOf(failure, ` ${name}-\\S+ on cp1 stops: eviction`).filter((at) => at >= cordonedAt);
      // Ichor took them for pods that can move, so it evicted them in turn, and before the others had moved.
      if (placement !== 'large' || replicas < 2) return false;
      if (failure.rule === PLAN) return failure.message.startsWith('the eviction') && evictions.length > 1;
      const others = timesOf(failure, `(?<= )(?!${name}-)\\w+-\\S+ on cp1 stops: eviction`);
      return others.some((at) => at >= evictions[0]);
    },
  },
  'a reboot gives a pod that has long been unready a new start, under a budget': {
    scenario: reboots('1+1', [
      { kind: 'StatefulSet', placement: 'pinned', past: 'sick-replica', budget: { minAvailable: 1 } },
    ]),
    rules: ['W4 a block names its cause'],
    when: (failure) =>
      failure.apps.some(({ name, past }) => {
        const [, pod] = RegExp(`allows no eviction of apps/(${name}-\\d)$`).exec(failure.message) ?? [];
        return past === 'sick-replica' && told(failure, ` ${pod} on \\S+ stops: reboot`);
      }),
  },
  'Ctrl-C releases the node of a leak response that is blocked': {
    scenario: reboots('3+0', [{ placement: 'pinned' }], {
      flags: '--only etcd --compromised',
      ...during('drain', 'node-fails', 2, { offSeconds: 1_200 }),
    }),
    rules: ['W4 a long wait has a remedy', 'W4 a healthy workload blocks nothing'],
    when: ({ scenario, message }) =>
      scenario.flags.includes('--compromised') && message.endsWith('uncordoning it, because its drain has stopped'),
  },
  "the owner's cordon keeps out a pod that has no room elsewhere": {
    scenario: reboots('1+1', [{ placement: 'large' }], { cordoned: 'cp1' }),
    rules: [TIED, 'W4 a healthy workload blocks nothing', 'W5 a block leaves nothing down for a cordon'],
    when: (failure) =>
      told(failure, 'already cordoned; draining it') &&
      !told(failure, 'the owner uncordons') &&
      (failure.rule.startsWith('W5')
        ? failure.apps[0]?.placement === 'large'
        : /come back: .* cannot be scheduled/.test(failure.message)),
  },
  'a kill loses the request for a reboot': {
    scenario: reboots('3+0', [{ placement: 'pinned' }], during('drain', 'kill', 5, { stage: 'Dropping' })),
    rules: [TIED],
    when(failure) {
      const last = (pattern: string): number => timesOf(failure, pattern).at(-1);
      const [cordonedAt, killedAt] = [last('cordoning it before'), last('ichor is killed')];
      return cordonedAt <= killedAt && killedAt <= last('to reboot was lost') && !(last(': rebooting ') > killedAt);
    },
  },
  // The terminal lengthens the sleeps of an idle Ichor, including those within an action. That acts as a slow host.
  'the request for a reboot misses its deadline': {
    scenario: reboots('3+0', [{ placement: 'pinned', stop: 'hangs', replicas: 2, startSeconds: 360 }], {
      seed: 270_020_011,
      flags: '--only etcd --drain-timeout 15m',
    }),
    rules: [TIED],
    when(failure) {
      const failedAt = timesOf(failure, `FAILED ${TIED}`).at(-1);
      const missed = timesOf(failure, 'reboot on \\S+ \\S+ took too long to answer; nothing was sent');
      return missed.some((at) => at <= failedAt && failedAt - at <= 60);
    },
  },
  'two tied pods hang in Terminating, one after the other': {
    scenario: scenarioOf(270_020_011),
    rules: [TIED],
    when(failure) {
      const cordonedAt = timesOf(failure, 'cordoning it before').at(-1);
      return failure.scenario.apps.some(({ name, placement, stop }) => {
        const evictions = timesOf(failure, ` ${name}-\\S+ on \\S+ stops: eviction`).filter((at) => at >= cordonedAt);
        return placement === 'pinned' && stop === 'hangs' && evictions.at(-1) - evictions[0] > 90;
      });
    },
  },
  "the next drain begins before the first crash of a DaemonSet's new pod": {
    scenario: scenarioOf(270_020_020),
    rules: ['W4 a block names its cause'],
    when(failure) {
      const [, pod] = /come back: .*its pod (\S+) is in CrashLoopBackOff/.exec(failure.message) ?? [];
      const [[readyAt], [crashedAt]] = ['ready', 'unready'].map((is) => timesOf(failure, ` ${pod} on \\S+ is ${is}`));
      return (
        failure.apps.some(({ kind, past }) => kind === 'DaemonSet' && past === 'crash-loop') &&
        timesOf(failure, 'cordoning it before').some((at) => readyAt <= at && at <= crashedAt)
      );
    },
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
  'a worker that has lost power keeps the pods of a StatefulSet': {
    scenario: withObstacles(plainScenarioOf(20_226)),
    rules: ['W4 a block names its cause'],
    when: (failure) =>
      told(failure, ' w\\d loses power') &&
      !told(failure, 'has power again') &&
      /come back: .*it has no new pod/.test(failure.message),
  },
  'a worker loses power with a replica, and the rotation after an abort counts the rest': {
    scenario: withObstacles(plainScenarioOf(270_010_003)),
    rules: ['W4 a healthy workload blocks nothing', TIED, 'W2 working means ready'],
    when(failure) {
      const isOff = told(failure, ' w\\d loses power') && !told(failure, 'has power again');
      if (failure.rule.startsWith('W4'))
        return isOff && /come back: kube-system\/DaemonSet\/kube-proxy \([^)]*\)$/.test(failure.message);
      const [lostAt] = timesOf(failure, ` ${failure.apps[0].name}-\\S+ on w\\d stops: power loss`);
      return lostAt < timesOf(failure, 'ichor operation abort').at(-1);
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
