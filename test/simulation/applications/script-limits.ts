import { reboots } from './builders.ts';
import { explainedBy, LONG_OUTAGE, type Outage } from './long-outage.ts';
import { LULL_POLL_MS } from './lull.ts';
import { drainsOf, type Pin, timesOf, told } from './pin.ts';
import type { Finding } from './run.ts';
import { type Scenario, scenarioOf } from './scenario.ts';

const ENDS = 'W8 Ichor ends without help if the script does';

/** How long a single node waits for its workloads between two reboots. */
const WAIT_SECONDS = 300;

/** Whether an application, or one that it needs, takes longer than that to start. */
function startsSlowly(scenario: Scenario, name: string): boolean {
  const { startSeconds, needs } = scenario.apps.find((app) => app.name === name);
  return startSeconds > WAIT_SECONDS || (needs !== undefined && startsSlowly(scenario, needs));
}

/** The time from a single node's first reboot to its last, if it waited five minutes for a slow start each time. */
function joinedFor(outage: Outage): number {
  const { scenario, apps, story, beganAt } = outage;
  if (scenario.controlPlanes + scenario.workers > 1 || !story[0].includes('stops: reboot')) return 0;
  const [ends, starts] = [timesOf(outage, ' has rebooted '), timesOf(outage, ': rebooting so ')];
  const overtimes = starts.map((at, index) => at - ends[index] - WAIT_SECONDS);
  const isOnTime = overtimes.every((seconds) => seconds >= 0 && seconds <= LULL_POLL_MS / 1_000 + 15);
  return isOnTime && startsSlowly(scenario, apps[0].name) ? (starts.at(-1) ?? beganAt) - beganAt : 0;
}

/** Whether Ichor stopped a drain for a pod that it had evicted, and that then ended its stop of over an hour. */
const stallsForLongStop = (drain: Finding): boolean =>
  drain.scenario.apps.some(
    ({ name, stop }) =>
      stop > 3_600 &&
      told(drain, ` ${name}-\\S+ on \\S+ stops: eviction`) &&
      told(drain, `stopping its drain: .*/${name}-\\S+ is still terminating`) &&
      told(drain, ` ${name}-\\S+ has stopped`),
  );

/** The known limits of slow pods and cordons, including those in which Ichor is worse than the script. */
export const SCRIPT_PINS: Readonly<Record<string, Pin>> = {
  'two pods that cannot move each need over an hour to stop': {
    scenario: reboots('1+1', [
      { replicas: 2, onControlPlanes: true, readiness: 'leader', stop: 4_500, graceSeconds: 7_200 },
    ]),
    rules: [ENDS],
    when: ({ apps, message }) =>
      /twice.*is still terminating[^(]*$/.test(message) && apps.some(({ stop }) => stop > 3_600),
  },
  'a tied pod needs over an hour to stop': {
    scenario: reboots('1+1', [{ placement: 'pinned', stop: 4_500, graceSeconds: 7_200 }], { onBlock: 'rerun' }),
    rules: [ENDS],
    when: ({ apps, message }) => /twice.*has not come back/.test(message) && apps.some(({ stop }) => stop > 3_600),
  },
  'a pod needs over an hour to stop, and the owner resumes without allowing more time': {
    // The owner prefers repairing an `OnDelete` workload to skipping it. With the webhook, the script does not end.
    scenario: reboots('1+1', [
      {
        kind: 'StatefulSet',
        placement: 'pinned',
        strategy: 'OnDelete',
        webhook: { code: 403 },
        stop: 4_500,
        graceSeconds: 7_200,
      },
    ]),
    rules: ['W4 the remedies lead to the end'],
    when(failure) {
      // With two attempts for each resume, four stalls show that resuming works.
      const stalls = drainsOf(failure).slice(-4).filter(stallsForLongStop);
      const lastBlock = failure.story.findLast((line) => line.includes(': blocked: '));
      return (
        stalls.length === 4 &&
        /stopped its drain.* is still terminating/.test(lastBlock) &&
        !stalls.some((drain) => told(drain, '[$] ichor operation resume .*--(drain|skip-workload)'))
      );
    },
  },
  "a single node's workload needs over five minutes to start": {
    scenario: reboots('1+0', [{ startSeconds: 360 }], { bootSeconds: 20 }),
    rules: [LONG_OUTAGE],
    when: explainedBy(joinedFor),
  },
  'a crash loop looks ready in the pod that a reboot gave it': {
    scenario: scenarioOf(5_194),
    rules: ['W3 a healthy workload raises no alarm'],
    when: (failure) =>
      failure.apps[0]?.past === 'crash-loop' && told(failure, ` ${failure.apps[0].name}-\\S+ on \\S+ stops: reboot`),
  },
  'the owner has cordoned one of several control planes': {
    scenario: reboots('3+0', [{ replicas: 2 }], { cordoned: 'cp1' }),
    rules: [ENDS],
    when: ({ message }) => message.includes('was cordoned outside this rotation and may be under maintenance'),
  },
  "a reboot without a drain stops a tied pod under the owner's cordon": {
    scenario: reboots('1+1', [{ kind: 'StatefulSet', placement: 'pinned' }, { needs: 'alder' }], {
      flags: '--only etcd --drain never',
      cordoned: 'cp1',
    }),
    rules: ['W5 a block leaves nothing down for a cordon'],
    when: (failure) =>
      failure.scenario.flags.includes('--drain never') &&
      told(failure, 'cannot be scheduled') &&
      !!failure.scenario.cordoned,
  },
  'replicas under a budget have no room elsewhere': {
    scenario: reboots('1+1', [
      { replicas: 3, placement: 'large', budget: { minAvailable: 1 } },
      { placement: 'pinned' },
    ]),
    rules: ['W4 no drain begins that cannot end'],
    when: (failure) =>
      failure.scenario.apps.some(
        ({ name, placement, budget }) =>
          placement === 'large' && budget && told(failure, `held by PodDisruptionBudget ${name}`),
      ),
  },
};
