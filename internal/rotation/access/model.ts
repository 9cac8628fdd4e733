/** The kinds of access that a rotation leaves in place, in the order in which they are listed. */
export const ACCESS_KINDS = [
  'trusted-ca',
  'service-account-key',
  'bootstrap-token',
  'token-secret',
  'talos-service-account',
  'certificate',
  'cluster-admin',
  'node',
] as const;

export type AccessKind = (typeof ACCESS_KINDS)[number];

/** One way into the cluster that is not in the bundle. Every text is printable. */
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

/** What differs between two lists. An item that could not be checked at the end does not count as removed. */
export function accessChanges(start: AccessList, end: AccessList): Record<'added' | 'removed', AccessItem[]> {
  const lacking = (list: AccessList, other: AccessList): AccessItem[] => {
    const known = new Set(other.items.map(itemText));
    return list.items.filter((item) => !known.has(itemText(item)));
  };
  const unchecked = new Set(end.unread.flatMap(({ kinds }) => kinds));
  return { added: lacking(end, start), removed: lacking(start, end).filter(({ kind }) => !unchecked.has(kind)) };
}
