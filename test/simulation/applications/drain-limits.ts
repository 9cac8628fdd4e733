import { during, reboots } from './builders.ts';
import { withObstacles } from './obstacles.ts';
import { type Pin, told } from './pin.ts';
import { plainScenarioOf } from './scenario.ts';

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
