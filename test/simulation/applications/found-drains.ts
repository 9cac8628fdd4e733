import { during, reboots } from './builders.ts';
import type { Scenario } from './scenario.ts';

const TIED = { placement: 'pinned' } as const;
const SLOW = { ...TIED, stop: 100, graceSeconds: 120 } as const;

/** The fixed failures of drains that `npm run test:full` repeats. */
export const SAMPLE_DRAINS: Readonly<Record<string, Scenario>> = {
  'a tied pod needs six minutes to stop': reboots('1+1', [TIED, { ...TIED, stop: 360, graceSeconds: 600 }], {
    onBlock: 'rerun',
  }),
  'every drain times out': reboots('1+1', [TIED, SLOW], during('drain', 'timeout', 20, { times: 3 })),
};

/** The others, which run nightly. */
export const DRAINS: Readonly<Record<string, Scenario>> = {
  'a tied pod never stops': reboots('1+1', [TIED, { ...TIED, stop: 'hangs' }]),
  "three of an operator's five replicas hang on one node, and the owner starts again": reboots(
    '1+2',
    [{ kind: 'Database', replicas: 5, stop: 'hangs', startsOn: ['cp1', 'cp1', 'cp1', 'w1', 'w2'] }],
    { onBlock: 'start-again' },
  ),
  'a preempted replica finds room after a reboot, and is starting when the next drain begins': reboots(
    '3+0',
    [
      { kind: 'StatefulSet', startSeconds: 120, memory: 1, startsOn: ['cp1'] },
      { replicas: 2, startSeconds: 60, memory: 1, startsOn: ['cp3', 'cp1'] },
      { kind: 'StatefulSet', startSeconds: 25, memory: 3, placement: 'local', startsOn: ['cp2'] },
      { startSeconds: 60, memory: 5, priority: 1_000, startsOn: ['cp1'] },
      { replicas: 2, startSeconds: 120, memory: 3, startsOn: ['cp3', 'cp3'] },
      { startSeconds: 60, memory: 2, priority: 1_000, startsOn: ['cp2'] },
      { memory: 1, startsOn: ['cp3'] },
    ],
    { seed: 73_120_015, bootSeconds: 120 },
  ),
  'the owner aborts a drain beside a skipped budget, and starts again': reboots(
    '3+0',
    [
      {
        startSeconds: 25,
        placement: 'apart',
        strategy: 'Recreate',
        past: 'failed-pod',
        webhook: { code: 429 },
        detachSeconds: 3,
      },
      { kind: 'StatefulSet', replicas: 2, startSeconds: 120, strategy: 'OnDelete', budget: { minAvailable: 2 } },
    ],
    { ...during('drain', 'abort', 1), seed: 73_120_011, onBlock: 'skip', bootSeconds: 120 },
  ),
  'a finalizer keeps an evicted pod': reboots('1+1', [{ replicas: 2, stop: 'finalizer' }]),
  'a replica fails elsewhere while other pods move': reboots(
    '3+0',
    [
      { kind: 'Database', replicas: 3, placement: 'apart' },
      { replicas: 6, startSeconds: 60 },
    ],
    during('drain', 'replica-fails', 10),
  ),
  'another control plane fails during a reboot': reboots(
    '3+0',
    [TIED],
    during('reboot', 'node-fails', 0, { offSeconds: 1_200 }),
  ),
  'a worker fails during a drain': reboots(
    '1+1',
    [TIED, SLOW],
    during('drain', 'node-fails', 20, { offSeconds: 1_200 }),
  ),
  'the owner pauses a drain': reboots('1+1', [TIED, SLOW], during('drain', 'pause', 20)),
  'the owner presses Ctrl-C in a drain': reboots('1+1', [TIED, SLOW], during('drain', 'ctrl-c', 20)),
  'the owner has cordoned the only control plane': reboots('1+1', [TIED], { cordoned: 'cp1' }),
  'applications need a database that has no room elsewhere': reboots('1+1', [
    { kind: 'StatefulSet', placement: 'large' },
    ...Array(5).fill({ needs: 'alder' }),
    TIED,
  ]),
  'the owner skips a pod that a webhook holds': reboots('1+1', [TIED, { replicas: 2, webhook: { code: 429 } }], {
    onBlock: 'skip',
  }),
  'a webhook refuses with the default code': reboots('1+1', [{ ...TIED, replicas: 2, webhook: { code: 400 } }], {
    onBlock: 'skip',
  }),
  'pods migrate one after the other, behind a webhook': reboots(
    '3+0',
    [200, 200, 200, 400, 200, 200].map((movesInSeconds) => ({ webhook: { code: 429, movesInSeconds } })),
  ),
};
