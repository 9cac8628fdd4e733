import type { Checker } from '../run.ts';

/** S23: what cannot be read, or is not what was written, is never acted on: nothing goes to a machine while it is so. */
export function failClosed(): Checker {
  let damage: { readonly at: number; readonly sent: number; readonly reboots: number } | undefined;
  return {
    property: 'S23 fail closed',
    check({ world, faults: { log }, store, operation }) {
      // Without the record of the CAs, an abort still undoes the tracks whose records are intact.
      const hasOthers = store.texts.has('keyrotation.yaml') || store.texts.has('joinrotation.yaml');
      const undoesOthers =
        operation?.metadata.deletionTimestamp &&
        operation.status.caRotation.targets.length > 0 &&
        !store.record &&
        hasOthers;
      if (!store.isDamaged || undoesOthers) {
        damage = undefined;
        return undefined;
      }
      damage ??= { at: world.clock.monotonic(), sent: log.sent.length, reboots: log.reboots.length };
      const { at, sent, reboots } = damage;
      // What was under way at that moment, a slow look too, had read the store before it.
      const call = [...log.sent.slice(sent), ...log.reboots.slice(reboots)].find(({ seenAt }) => seenAt >= at);
      return call && `${call.machine} was configured or rebooted although what the store holds is damaged`;
    },
  };
}
