import { expect, it } from 'vitest';
import { aScenario, KEY, POLL, WATCH } from '../applications/builders.ts';
import { run } from '../applications/run.ts';

const SINGLE = { strategy: 'Recreate' };

it.each([
  ['spares a client that rereads its token', { ...SINGLE, containers: [[POLL]] }, 'waits'],
  [
    'restarts one that would show it only later',
    { ...SINGLE, containers: [[{ ...WATCH, every: 900 }]] },
    'waits and restarts',
  ],
  [
    'restarts one that caches its token',
    { ...SINGLE, containers: [[{ ...POLL, token: 'never' }]] },
    'waits and restarts',
  ],
  ['does not wait to spare a restart that costs nothing', { replicas: 2, containers: [[POLL]] }, 'restarts'],
  [
    'waits for a workload that is left to its owner',
    { kind: 'StatefulSet', strategy: 'OnDelete', replicas: 2, containers: [[POLL]] },
    'waits',
  ],
])('a new service-account key under Needed %s', async (_what, app, expected) => {
  const { failures, story } = await run(aScenario('1+0', KEY, { past: 'young', ...app }));
  const told = (pattern: RegExp) => story.some((line) => pattern.test(line));
  const steps = [told(/spares them a restart: .*alder/) && 'waits', told(/alder.* stops: rollout/) && 'restarts'];

  expect(failures.map(({ message }) => message)).toEqual([]);
  expect(steps.filter(Boolean).join(' and ')).toBe(expected);
});
