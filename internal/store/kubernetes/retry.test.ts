import { expect, it, vi } from 'vitest';
import { type KubeClient, KubeError, type KubeErrorKind } from '../../../pkg/kube/index.ts';
import { createManualClock, passTime } from '../../../test/builders/manual-clock.ts';
import { withRetry } from './retry.ts';

async function failWith(kind: KubeErrorKind): Promise<{ calls: number; minutes: number }> {
  const clock = createManualClock();
  const error = new KubeError({ kind, server: '', doing: '', found: '', outcome: 'not-done' });
  const request = vi.fn().mockRejectedValue(error);
  const client = withRetry({ request } as unknown as KubeClient, { clock, windowMs: 600_000 });
  const outcome = client.request({ method: 'GET', path: '/', doing: '' }).catch((thrown: unknown) => thrown);
  expect(await passTime(clock, outcome)).toBe(error);
  return { calls: request.mock.calls.length, minutes: Math.round(clock.monotonic() / 60_000) };
}

it.each(['unreachable', 'webhook', 'discovery'] as const)(
  'retries a Kubernetes call for ten minutes if the error is transient (%s)',
  async (kind) => {
    expect((await failWith(kind)).minutes).toBe(10);
  },
);

it.each([
  ['forbidden', 1],
  ['invalid', 1],
  ['not-found', 1],
  ['conflict', 1],
  ['unauthorized', 2],
] as const)(
  'gives up on a Kubernetes call without waiting if the error is permanent (%s, attempts: %i)',
  async (kind, calls) => {
    expect(await failWith(kind)).toEqual({ calls, minutes: 0 });
  },
);
