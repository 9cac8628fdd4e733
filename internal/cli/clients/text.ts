import type { AccessList } from '../../rotation/access/model.ts';
import { textTable } from '../text-table.ts';

/** The access list as a table, followed by what could not be checked. */
export function accessLines({ items, unread }: AccessList): string[] {
  const rows = items.map(({ kind, name, detail }) => [kind, name, detail]);
  const none = unread.length === 0 ? ["Found no access besides the bundle's."] : [];
  return [
    ...(rows.length === 0 ? none : textTable([['KIND', 'NAME', 'DETAIL'], ...rows]).split('\n')),
    ...unread.map(({ message }) => `Could not check ${message}`),
  ];
}
