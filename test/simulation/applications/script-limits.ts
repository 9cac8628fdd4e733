import { reboots } from './builders.ts';
import { type Pin, told } from './pin.ts';
import { scenarioOf } from './scenario.ts';

const ENDS = 'W8 Ichor ends without help if the script does';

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
  'a replica is down for the drain of a leak response that the owner aborts and starts again': {
    scenario: scenarioOf(5_136),
    rules: ['W2 working means ready'],
    when: ({ scenario: { flags, mishap }, message }) =>
      flags.includes('--compromised') && mishap?.what === 'abort' && message.includes('came back after the reboot'),
  },
};
