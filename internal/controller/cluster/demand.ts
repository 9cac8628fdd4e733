import type { Clock } from '../../../pkg/clock/index.ts';
import type { ObjectName } from '../../store/kubernetes/index.ts';
import { keyOf } from '../queue.ts';

/** How old a reading of the nodes may be for someone who acts on it. */
export const RECENT_MS = 30_000;

/** The clusters whose readings must be recent, because a page shows them or a policy is about to start. */
export interface ReadingDemand {
  /** Keeps a cluster's reading recent for a short time. It is cheap enough to call several times a second. */
  want(cluster: ObjectName): void;
  isWanted(cluster: ObjectName): boolean;
  /** Calls `listener` whenever a cluster becomes wanted. */
  onWanted(listener: (cluster: ObjectName) => void): void;
}

/** Each replica has its own, because any replica may read a cluster. */
export function createReadingDemand(clock: Pick<Clock, 'monotonic'>): ReadingDemand {
  const wantedUntil = new Map<string, number>();
  const listeners: ((cluster: ObjectName) => void)[] = [];
  const isWanted = (cluster: ObjectName): boolean => clock.monotonic() < (wantedUntil.get(keyOf(cluster)) ?? 0);
  return {
    isWanted,
    onWanted: (listener) => void listeners.push(listener),
    want(cluster) {
      const isNew = !isWanted(cluster);
      wantedUntil.set(keyOf(cluster), clock.monotonic() + RECENT_MS);
      if (!isNew) return;
      for (const [key, until] of wantedUntil) if (until <= clock.monotonic()) wantedUntil.delete(key);
      for (const listener of listeners) listener(cluster);
    },
  };
}

/** The age of a cluster's reading, which another replica's clock may have dated. Infinite if there is none. */
export function readingAge(status: { readonly observedAt?: string | undefined } | undefined, now: number): number {
  return status?.observedAt === undefined ? Number.POSITIVE_INFINITY : Math.abs(now - Date.parse(status.observedAt));
}
