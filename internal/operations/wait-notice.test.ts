import { expect, it } from 'vitest';
import { KubeError } from '../../pkg/kube/index.ts';
import { withRetry } from '../store/kubernetes/retry.ts';
import { retryHandoff } from './handoff/retry.ts';
import { waitNotice } from './wait-notice.ts';

it('says once per outage what it awaits, and adds the error once the outage has lasted a minute', () => {
  const lines: string[] = [];
  let now = 0;
  const onWaiting = waitNotice({ monotonic: () => now }, (line) => lines.push(`${now / 1_000}: ${line}`));

  for (const seconds of [0, 15, 45, 59, 60, 75, 200, 210]) {
    now = seconds * 1_000;
    onWaiting(new Error('connection refused'));
  }

  expect(lines).toEqual([
    '0: waiting for the Kubernetes API',
    '60: waiting for the Kubernetes API; last error: connection refused',
    '200: waiting for the Kubernetes API',
  ]);
});

it.each([
  ['the hand-off', retryHandoff],
  ['the store', (request, options) => withRetry({ request }, { ...options, windowMs: 600_000 }).request({})],
])('adds the error if each attempt of %s takes 50 s to fail', async (_, retry) => {
  const lines: string[] = [];
  let now = 0;
  const clock = { monotonic: () => now, sleep: async () => undefined };
  const error = new KubeError({ kind: 'timeout', server: 'cp1', doing: 'read', found: 'silence', outcome: 'not-done' });
  async function call(): Promise<never> {
    now += 50_000;
    throw error;
  }

  await expect(retry(call, { clock, onWaiting: waitNotice(clock, (line) => lines.push(line)) })).rejects.toBe(error);

  expect(lines).toEqual([
    'waiting for the Kubernetes API',
    `waiting for the Kubernetes API; last error: ${error.message}`,
  ]);
});
