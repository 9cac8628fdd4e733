import { Code, ConnectError } from '@connectrpc/connect';

export const MAX_BODY_BYTES: number = 64 * 1024;

/** Counts work in progress, in total and per user, so that one user cannot take all of it. */
export interface Slots {
  /** Reserves a slot for this user until the result is disposed of. Errors: ResourceExhausted. */
  take(user: string): Disposable;
  tryTake(user: string): Disposable | undefined;
}

export function createSlots(what: string, limit: { readonly total: number; readonly perUser: number }): Slots {
  const taken = new Set<{ readonly user: string }>();
  function tryTake(user: string): Disposable | undefined {
    if (taken.size >= limit.total || [...taken].filter((slot) => slot.user === user).length >= limit.perUser)
      return undefined;
    const slot = { user };
    taken.add(slot);
    return { [Symbol.dispose]: () => void taken.delete(slot) };
  }
  return {
    tryTake,
    take(user) {
      const slot = tryTake(user);
      if (slot !== undefined) return slot;
      throw new ConnectError(
        `Too many ${what}: the limit is ${limit.perUser} per user and ${limit.total} in total.`,
        Code.ResourceExhausted,
      );
    },
  };
}
