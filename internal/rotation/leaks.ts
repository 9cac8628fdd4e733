import { JOIN_TARGETS, TARGETS, type Target } from '../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../api/v1alpha1/leaked-secrets.ts';

/** A secret in a bundle or a machine config, by the fingerprint that the list of leaked secrets uses. */
export interface HeldSecret {
  readonly target: Target;
  readonly fingerprint: string;
  /** An encryption key that only decrypts. */
  readonly isReadOnly?: boolean;
}

/** What leaked, given what the user replaces: a worker's config if that is only join secrets, or else the whole bundle. */
export function leakedTargets(replaced: readonly Target[]): readonly Target[] {
  const joinTargets: readonly Target[] = JOIN_TARGETS;
  return replaced.every((target) => joinTargets.includes(target)) ? JOIN_TARGETS : TARGETS;
}

/** The entries for the secrets in `held` that have leaked. A key is the same key under any target. */
export function leakedAmong(
  leaked: readonly LeakedSecret[],
  held: readonly Pick<HeldSecret, 'fingerprint'>[],
): LeakedSecret[] {
  return leaked.filter(({ fingerprint }) => held.some((each) => each.fingerprint === fingerprint));
}

/**
 * Whether a `compromised` rotation only replaces secrets that an earlier one listed and left in use. It then belongs to
 * the same leak, and the secrets that were replaced since have not leaked.
 */
export function continuesLeak(
  leaked: readonly LeakedSecret[],
  bundle: readonly HeldSecret[],
  { name, targets }: { readonly name: string; readonly targets: readonly Target[] },
): boolean {
  const earlier = leaked.filter(({ operation }) => operation !== name);
  const replaced = bundle.filter(({ target }) => targets.includes(target));
  return replaced.every((secret) => leakedAmong(earlier, [secret]).length > 0);
}

/** The union of two lists. No entry is ever removed, and a revoked secret stays revoked. */
export function mergeLeaks(known: readonly LeakedSecret[], added: readonly LeakedSecret[]): LeakedSecret[] {
  const merged = new Map<string, LeakedSecret>();
  for (const entry of [...known, ...added]) {
    const first = merged.get(entry.fingerprint) ?? entry;
    merged.set(entry.fingerprint, {
      ...first,
      ...(entry.revoked && { revoked: true }),
      ...(entry.withRoot && { withRoot: true }),
    });
  }
  return [...merged.values()];
}

/**
 * The revoked secrets that a change of a node's config would make valid again: those that it adds, and encryption keys
 * that it starts to write with. `mayRead` allows an encryption key to be added for reading only.
 */
export function revivedBy(
  leaked: readonly LeakedSecret[],
  change: { readonly before: readonly HeldSecret[]; readonly after: readonly HeldSecret[] },
  mayRead: boolean,
): LeakedSecret[] {
  const isNew = ({ fingerprint, isReadOnly }: HeldSecret): boolean =>
    !change.before.some((each) => each.fingerprint === fingerprint && (isReadOnly || !each.isReadOnly));
  const gained = change.after.filter((each) => isNew(each) && !(each.isReadOnly && mayRead));
  return leakedAmong(leaked, gained).filter(({ revoked }) => revoked);
}

/** Names leaked secrets in a message, for example `talos 1f0c9a7be2d4 (listed by rotate-1)`. */
export function describeLeaks(entries: readonly LeakedSecret[]): string {
  return [...Map.groupBy(entries, ({ operation }) => operation)]
    .map(([operation, group]) => {
      const names = group.map(({ target, fingerprint }) => `${target} ${fingerprint.slice(0, 12)}`);
      return `${names.join(', ')} (listed by ${operation})`;
    })
    .join(', ');
}
