import { type OperationSpec, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { OperationError } from '../error.ts';

type Lists = Pick<OperationSpec, 'waivedClients' | 'keepTrusted' | 'skipWorkloads'>;

/**
 * Merges the waived clients and skipped workloads of a change with those in the spec, because users add entries one at a
 * time. Errors: `usage` if a list gets too long.
 */
export function withEarlierWaivers<Change extends Lists>(change: Change, spec: Lists): Change {
  const lists = (['waivedClients', 'keepTrusted', 'skipWorkloads'] as const).flatMap((field) => {
    if (change[field] === undefined) return [];
    const names = [...new Set([...(spec[field] ?? []), ...change[field]])];
    if (TalosOperation.shape.spec.shape[field].safeParse(names).success) return [[field, names]];
    throw new OperationError('usage', `spec.${field} cannot hold ${names.length} entries`, 'Nothing was changed.');
  });
  return { ...change, ...Object.fromEntries(lists) };
}
