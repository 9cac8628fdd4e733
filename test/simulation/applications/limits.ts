import type { Limit } from '../tally.ts';
import { aScenario, CA, KEY, POLL, REBOOTS } from './builders.ts';
import type { Finding } from './run.ts';
import type { Scenario } from './scenario.ts';

interface Pin {
  /** A scenario that breaks exactly these rules. */
  readonly scenario: Scenario;
  readonly rules: readonly string[];
  /** Whether a failure of one of these rules has this limit's cause. */
  readonly when: (failure: Finding) => boolean;
}

const pin = (limit: Pin): Pin & Limit<Finding> => ({
  ...limit,
  meets: (failure) => limit.rules.includes(failure.rule) && limit.when(failure),
});

const told = ({ story }: Finding, text: string): boolean => story.some((line) => line.includes(text));

const PINS: Readonly<Record<string, Pin>> = {
  'a rare caller caches its token under the user agent of one that rereads': {
    scenario: aScenario('1+0', KEY, {
      past: 'young',
      strategy: 'Recreate',
      containers: [[POLL, { ...POLL, every: 2_400, token: 'never' }]],
    }),
    rules: ['W2 working means connected', 'W2 a spared workload keeps the API'],
    when: ({ message }) => /\((poll 2400|demand \d+) s; rereads its token never/.test(message),
  },
  'a drained pod does not return, and the owner aborts and starts again': {
    scenario: aScenario(
      '1+1',
      REBOOTS,
      { onControlPlanes: true },
      { mishap: { what: 'no-return', stage: 'Pending', seconds: 0 }, onBlock: 'start-again' },
    ),
    rules: ['W3 a workload that is down raises an alarm'],
    when: (failure) => told(failure, 'ichor operation abort') && failure.message.endsWith('is not listed'),
  },
  'a rollout that missed its deadline is moving again': {
    scenario: aScenario(
      '1+1',
      KEY,
      { replicas: 3, startSeconds: 60 },
      { mishap: { what: 'no-return', stage: 'Pending', seconds: 0 } },
    ),
    rules: ['W4 a healthy workload blocks nothing'],
    when: ({ apps, story, message }) =>
      /rollout|restart/i.test(message) &&
      apps.some(({ name }) => story.some((line) => line.endsWith(`the owner fixes ${name}`))),
  },
  'a Recreate Deployment recovers after the plan': {
    scenario: aScenario('1+0', '--only kubernetes,service-account --restart-policy needed', {
      replicas: 3,
      strategy: 'Recreate',
      past: 'sick-replica',
    }),
    rules: ['W1 the plan names an unavoidable outage'],
    when: ({ apps: [{ strategy, past }], message }) =>
      strategy === 'Recreate' && past === 'sick-replica' && message.startsWith('the rollout'),
  },
  'a workload that was never ready is cut off, and then restarted': {
    scenario: aScenario('1+0', CA, {
      kind: 'DaemonSet',
      past: 'sick-replica',
      containers: [[{ ...POLL, ca: 'never' }]],
    }),
    rules: ['W3 a healthy workload raises no alarm'],
    when: ({ apps: [{ past }], story }) =>
      past === 'sick-replica' && story.some((line) => line.includes('the owner restarts')),
  },
  'the log is lost while the API servers switch': {
    scenario: {
      seed: 1177,
      controlPlanes: 3,
      workers: 0,
      flags: '--only kubernetes --restart-policy needed',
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
    when: ({ scenario: { mishap } }) => mishap?.what === 'rollover' && mishap.stage === 'Issuing',
  },
};

/** The failures that the search still finds. `docs/development/known-limits.md` describes each. */
export const LIMITS = Object.fromEntries(Object.entries(PINS).map(([name, limit]) => [name, pin(limit)]));
