import { itemText } from '../../rotation/access/model.ts';
import type { Evidence } from '../../store/evidence.ts';

type Facts = Pick<Evidence, 'oldCredentialUse' | 'accessChanges' | 'startedAt'>;

/** One row for each client that used an old or unknown credential during the rotation. */
export function oldUseRows({
  oldCredentialUse,
  startedAt,
}: Facts): Record<'client' | 'credential' | 'last' | 'seen', string>[] {
  return (oldCredentialUse?.clients ?? []).map(({ name, api, credential, state, firstSeen, lastOldUse = '' }) => ({
    client: name,
    credential: `${api} ${credential}, now ${state}`,
    last: lastOldUse,
    seen: firstSeen < startedAt ? 'Before the rotation' : 'During the rotation',
  }));
}

export function changeRows({ accessChanges }: Facts): Record<'change' | 'item', string>[] {
  return [
    ...(accessChanges?.added ?? []).map((item) => ({ change: 'Added', item: itemText(item) })),
    ...(accessChanges?.removed ?? []).map((item) => ({ change: 'Removed', item: itemText(item) })),
  ];
}
