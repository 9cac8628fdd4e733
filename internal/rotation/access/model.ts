import type { ACCESS_KINDS } from './targets.ts';

export type AccessKind = (typeof ACCESS_KINDS)[number];

/** One way to access the cluster that does not come from the bundle. All of its strings are safe to print. */
export interface AccessItem {
  readonly kind: AccessKind;
  /** For a CA or a key, the first 16 digits of its fingerprint. */
  readonly name: string;
  readonly detail: string;
}

/** What was found, and what could not be checked. */
export interface AccessList {
  readonly items: readonly AccessItem[];
  readonly unread: readonly { readonly kinds: readonly AccessKind[]; readonly message: string }[];
}

/** Whether whoever holds this item's private key can create credentials. */
export function isTrust(kind: AccessKind): boolean {
  return kind === 'trusted-ca' || kind === 'service-account-key';
}

/** An item in one line. */
export function itemText({ kind, name, detail }: AccessItem): string {
  return `${kind} ${name}: ${detail}`;
}

/** How the access list changed during a rotation. */
export interface AccessChanges {
  readonly added: readonly AccessItem[];
  readonly removed: readonly AccessItem[];
  /** What could not be compared, one sentence each. */
  readonly unchecked: readonly string[];
}

/** The most items that are reported as added, and as removed. */
const MAX_CHANGES = 200;

/**
 * Compares the access lists from the start and the end of a rotation. An item that could not be checked at the end does
 * not count as removed. An item that could not be checked at the start counts as added.
 */
export function accessChanges(start: AccessList, end: AccessList): AccessChanges {
  const lacking = (list: AccessList, other: AccessList): AccessItem[] => {
    const known = new Set(other.items.map(itemText));
    return list.items.filter((item) => !known.has(itemText(item)));
  };
  const unknown = new Set(end.unread.flatMap(({ kinds }) => kinds));
  const added = lacking(end, start);
  const removed = lacking(start, end).filter(({ kind }) => !unknown.has(kind));
  const isCut = Math.max(added.length, removed.length) > MAX_CHANGES;
  return {
    added: added.slice(0, MAX_CHANGES),
    removed: removed.slice(0, MAX_CHANGES),
    unchecked: [
      ...start.unread.map(({ message }) => `Could not check at the start: ${message}`),
      ...end.unread.map(({ message }) => `Could not check at the end: ${message}`),
      ...(isCut
        ? [`Only the first ${MAX_CHANGES} of ${added.length} added and ${removed.length} removed items are listed.`]
        : []),
    ],
  };
}
