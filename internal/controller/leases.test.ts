import { expect, it } from 'vitest';
import {
  type KubeClient,
  KubeError,
  type KubeErrorKind,
  type KubeRequest,
  type LeaseObject,
} from '../../pkg/kube/index.ts';
import { createManualClock } from '../../test/builders/manual-clock.ts';
import { createLeases, HOLD_MS, LEASE_MS } from './leases.ts';

const NAME = { namespace: 'n', name: 'ichor-prod' };

function failure(kind: KubeErrorKind): KubeError {
  return new KubeError({ kind, server: '', doing: '', found: '', outcome: 'unknown' });
}

/** Two replicas and a server with one Lease. `fault` affects only replica a. */
function setUp() {
  const clock = createManualClock();
  const network = { fault: '' };
  let stored: LeaseObject | undefined;
  let version = 0;

  function serve({ method, body }: KubeRequest): unknown {
    if ((method === 'POST') !== (stored === undefined)) throw failure(stored ? 'already-exists' : 'not-found');
    if (method === 'GET') return stored;
    const sent = body as LeaseObject & { preconditions?: { resourceVersion: string } };
    if ((sent.preconditions ?? sent.metadata).resourceVersion !== stored?.metadata.resourceVersion)
      throw failure('conflict');
    stored =
      method === 'DELETE'
        ? undefined
        : { ...sent, metadata: { ...sent.metadata, ...NAME, resourceVersion: `${++version}` } };
    return stored;
  }

  function faulty(request: KubeRequest): unknown {
    if (network.fault === 'partition') throw failure('unreachable');
    const reply = serve(request);
    if (network.fault === 'lost replies' && request.method !== 'GET') throw failure('timeout');
    return reply;
  }

  const replica = (identity: string, answer: typeof serve) =>
    createLeases({ request: async (request: KubeRequest) => answer(request) } as KubeClient, clock, identity);
  return { clock, network, a: replica('a', faulty), b: replica('b', serve) };
}

it('gives a Lease to only one of two replicas until the holder releases it', async () => {
  const { a, b, clock } = setUp();
  const [won, lost] = await Promise.all([a.tryAcquire(NAME), b.tryAcquire(NAME)]);
  expect([lost, await b.tryAcquire(NAME)]).toEqual([undefined, undefined]);
  await clock.advance(3 * LEASE_MS);
  expect([won?.isHeld(), await b.tryAcquire(NAME)]).toEqual([true, undefined]);
  await won?.[Symbol.asyncDispose]();
  expect([a.held(), (await b.tryAcquire(NAME))?.isHeld()]).toEqual([0, true]);
});

it("a replica that is cut off from the API server stops before its Lease is taken over, and cannot release the new holder's Lease", async () => {
  const { a, b, clock, network } = setUp();
  const old = await a.tryAcquire(NAME);
  await b.tryAcquire(NAME);
  network.fault = 'partition';
  await clock.advance(HOLD_MS);
  expect([old?.lost.aborted, await b.tryAcquire(NAME)]).toEqual([true, undefined]);
  await clock.advance(LEASE_MS - HOLD_MS);
  const next = await b.tryAcquire(NAME);
  network.fault = '';
  await old?.[Symbol.asyncDispose]();
  await clock.advance(LEASE_MS);
  expect([old?.isHeld(), next?.isHeld()]).toEqual([false, true]);
});

it('keeps a Lease when the replies to some renewals are lost', async () => {
  const { a, clock, network } = setUp();
  const lease = await a.tryAcquire(NAME);
  network.fault = 'lost replies';
  await clock.advance(HOLD_MS / 2);
  network.fault = '';
  await clock.advance(LEASE_MS);
  expect(lease?.isHeld()).toBe(true);
});
