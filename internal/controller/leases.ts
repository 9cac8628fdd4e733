import type { Clock } from '../../pkg/clock/index.ts';
import {
  createLease,
  deleteLease,
  isKubeError,
  type KubeClient,
  type Lease,
  readLease,
  updateLease,
} from '../../pkg/kube/index.ts';
import type { ObjectName } from '../store/kubernetes/index.ts';
import { keyOf, pause } from './queue.ts';

/** Another replica takes a Lease over after seeing it unchanged for this long. */
export const LEASE_MS = 20_000;

/** The holder stops this long after it sent its last successful renewal. */
export const HOLD_MS = 15_000;

const RENEW_MS = 3_000;
const RETRY_MS = 500;
const CALL = { deadlineMs: 4_000 };

/** A Lease that is renewed in the background. Disposing of it releases it. */
export interface HeldLease extends AsyncDisposable {
  /**
   * Whether the Lease is still held. It checks the clock, so it is right even just after the process was frozen. Once
   * false, it stays false.
   */
  isHeld(): boolean;
  readonly lost: AbortSignal;
}

export interface Leases {
  /**
   * Returns undefined if another replica holds the Lease. Call it every few seconds to take over from a dead replica.
   */
  tryAcquire(name: ObjectName): Promise<HeldLease | undefined>;
  held(): number;
}

/** The Leases of one replica. Expiry uses the local monotonic clock, so the replicas' clocks need not agree. */
export function createLeases(client: KubeClient, clock: Clock, identity: string): Leases {
  const seen = new Map<string, { readonly version: string; readonly since: number }>();
  let held = 0;

  function isFree(lease: Lease): boolean {
    if (lease.holder === '' || lease.holder === identity) return true;
    const last = seen.get(keyOf(lease));
    if (last?.version === lease.resourceVersion)
      return clock.monotonic() - last.since >= (lease.durationMs ?? LEASE_MS);
    seen.set(keyOf(lease), { version: lease.resourceVersion, since: clock.monotonic() });
    return false;
  }

  function write(name: ObjectName, current: Lease | undefined): Promise<Lease> {
    const now = clock.now();
    const spec = { holder: identity, durationMs: LEASE_MS, acquiredAt: now, renewedAt: now, transitions: 0 };
    if (current === undefined) return createLease(client, name, spec, CALL);
    const { holder, transitions, acquiredAt = now } = current;
    const history = holder === identity ? { transitions, acquiredAt } : { transitions: transitions + 1 };
    return updateLease(client, current, { ...spec, ...history }, CALL);
  }

  function hold(acquired: Lease, acquiredAt: number): HeldLease {
    const lost = new AbortController();
    let lease = acquired;
    let until = acquiredAt + HOLD_MS;

    function isHeld(): boolean {
      if (clock.monotonic() >= until) lost.abort();
      return !lost.signal.aborted;
    }

    /**
     * Renews the Lease. It reads first, because an earlier renewal may have been stored although its reply was lost.
     */
    async function renew(): Promise<void> {
      const current = await readLease(client, lease, CALL);
      if (current?.holder !== identity) return lost.abort();
      const sentAt = clock.monotonic();
      lease = await write(lease, current);
      if (isHeld()) until = sentAt + HOLD_MS;
    }

    async function keep(): Promise<void> {
      await pause(clock, RENEW_MS, lost.signal);
      while (isHeld())
        await pause(
          clock,
          await renew().then(
            () => RENEW_MS,
            () => RETRY_MS,
          ),
          lost.signal,
        );
    }

    held += 1;
    const keeping = keep();
    return {
      isHeld,
      lost: lost.signal,
      async [Symbol.asyncDispose]() {
        lost.abort();
        await keeping;
        // Deletes only the version that we wrote. If that fails, the Lease expires.
        await deleteLease(client, lease, CALL).catch(() => undefined);
        held -= 1;
      },
    };
  }

  return {
    held: () => held,
    async tryAcquire(name) {
      const current = await readLease(client, name, CALL);
      if (current !== undefined && !isFree(current)) return undefined;
      const sentAt = clock.monotonic();
      try {
        return hold(await write(name, current), sentAt);
      } catch (error) {
        if (isKubeError(error, 'conflict', 'already-exists', 'not-found')) return undefined;
        throw error;
      }
    },
  };
}
