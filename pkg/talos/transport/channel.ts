import type { Identity } from '../machine.ts';
import type { Connection } from './connection.ts';
import { TransportFailure } from './failure.ts';

/** A connection that one call uses until it releases it. */
export interface Lease {
  readonly connection: Connection;
  /** Returns the connection to the channel. A `broken` connection is not reused. */
  release(broken: boolean): void;
}

/** The connections to one node: a shared one that opens on demand, and a dedicated one for each `fresh` call. */
export interface Channel {
  acquire(options: { readonly fresh: boolean; readonly signal: AbortSignal }): Promise<Lease>;
  use(identity: Identity): void;
  /** Stops sharing the connection. It closes when its last call ends. */
  reconnect(): void;
}

/** A connection, open or opening, and the number of calls that use it. */
interface Slot {
  readonly opened: Promise<Connection>;
  readonly opening: AbortController;
  connection?: Connection;
  calls: number;
}

/** Keeps at most one shared connection. There is no back-off: after a failure, the next call connects again. */
export function createChannel(
  open: (identity: Identity, signal: AbortSignal) => Promise<Connection>,
  initial: Identity,
): Channel {
  let identity = initial;
  let shared: Slot | undefined;

  function slotFor(fresh: boolean): Slot {
    if (shared?.connection?.usable() === false) reconnect();
    if (!fresh && shared !== undefined) return shared;
    const opening = new AbortController();
    const slot = { opened: open(identity, opening.signal), opening, calls: 0 };
    if (!fresh) shared = slot;
    return slot;
  }

  function release(slot: Slot, broken: boolean): void {
    slot.calls -= 1;
    if (broken && slot === shared) shared = undefined;
    if (slot !== shared) closeIfIdle(slot);
  }

  function reconnect(): void {
    if (shared !== undefined) closeIfIdle(shared);
    shared = undefined;
  }

  return {
    async acquire({ fresh, signal }) {
      signal.throwIfAborted();
      const slot = slotFor(fresh);
      slot.calls += 1;
      try {
        slot.connection ??= await orAborted(slot.opened, signal);
        return { connection: slot.connection, release: (broken) => release(slot, broken) };
      } catch (error) {
        release(slot, true);
        throw error;
      }
    },
    use(next) {
      identity = next;
      reconnect();
    },
    reconnect,
  };
}

function closeIfIdle({ calls, connection, opening, opened }: Slot): void {
  if (calls > 0) return;
  if (connection === undefined) opening.abort(new TransportFailure('cancelled', 'not-done', 'cancelled by the caller'));
  opened.then((late) => late.close()).catch(() => undefined);
}

function orAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const abort = () => reject(signal.reason);
  signal.addEventListener('abort', abort, { once: true });
  return Promise.race([promise, aborted]).finally(() => signal.removeEventListener('abort', abort));
}
