import type { Checker, Moment } from '../run.ts';

/**
 * Checks invariant S25: with an evacuation hook, Ichor reboots no node that still holds needed storage, evacuates one
 * node at a time, and has all storage moved back by the end.
 */
export function storageAway(): Checker {
  return {
    property: 'S25 storage',
    check: tooMany,
    sends({ store, latest }, { call, machine: { name } }) {
      if (call !== 'Reboot' || latest.spec.evacuationHook === undefined) return undefined;
      return store.storage.get(name)?.state === 'away' ? undefined : `${name} is to reboot with its storage`;
    },
    end({ operation, store, world }) {
      const isOver = operation === undefined || operation.status.phase === 'Completed';
      const left = [...store.storage.keys()].find((name) => world.find(name) !== undefined);
      return isOver && left !== undefined ? `it is over, and the storage of ${left} is not back` : undefined;
    },
  };
}

function tooMany({ store, world }: Moment): string | undefined {
  const names = [...store.storage.keys()].filter((name) => world.find(name) !== undefined);
  return names.length > 1 ? `the storage of ${names.join(' and ')} is away at a time` : undefined;
}
