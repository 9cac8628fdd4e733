import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import type { History, Values } from './changes.ts';
import { abandonedValues, valuesBehind } from './order.ts';

/** What one copy of a cluster's keys holds, by fingerprint. */
export interface Inventory {
  /** The secrets that were in use when the copy was made. */
  readonly secrets: Values;
  /** The new secrets of a rotation that was in progress. */
  readonly pending: readonly string[];
  /** The encryption keys and the backup key of the bundle itself. Backups need these even after a rotation. */
  readonly keys: readonly string[];
  /** The encryption keys and backup keys that are kept beside the bundle. */
  readonly attached: readonly string[];
}

/** What removing a copy would cost. */
export interface Loss {
  /** The secrets of which the copy has a value that may still be in use. */
  readonly live: readonly Target[];
  /** The fingerprints of its other keys that would be gone. */
  readonly keys: readonly string[];
}

/**
 * The check before a copy of keys is overwritten or pruned: what it holds that none of the `survivors` does. A CA or a
 * token is no loss if the history shows that it is out of use. A key that decrypts data always is.
 */
export function lossOf(
  copy: Partial<Inventory>,
  survivors: readonly Partial<Inventory>[],
  history: History = [],
): Loss {
  const keysOf = ({ keys = [], attached = [] }: Partial<Inventory>): string[] => [...keys, ...attached];
  const settled = new Set([
    ...abandonedValues(history),
    ...survivors.flatMap(({ secrets = {} }) =>
      TARGETS.flatMap((target) => {
        const value = secrets[target];
        return value === undefined ? [] : [value, ...valuesBehind(history, target, value)];
      }),
    ),
  ]);
  const kept = new Set(survivors.flatMap((each) => [...keysOf(each), ...(each.pending ?? [])]));
  const isOpen = (value: string | undefined): boolean => value !== undefined && !settled.has(value);
  return {
    live: TARGETS.filter((target) => isOpen(copy.secrets?.[target])),
    keys: [...new Set([...keysOf(copy), ...(copy.pending ?? []).filter(isOpen)])].filter((each) => !kept.has(each)),
  };
}
