import type { KeyContext } from './context.ts';

/** The name of the status evidence that lists the retired keys that a rotation discarded. */
export const PRUNED_KEYS_CHECK = 'Pruning of retired keys';

/** Warns that older snapshots may lose their key. */
export function pruningWarning({ spec: { keepRetiredKeys } }: KeyContext): string | false {
  return (
    keepRetiredKeys !== undefined &&
    `Ichor will prune all but the newest ${keepRetiredKeys} retired keys and those of listed backups. Older snapshots from other tools will need an earlier export.`
  );
}
