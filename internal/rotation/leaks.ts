import { isJoinTarget, JOIN_TARGETS, TARGETS, type Target } from '../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../api/v1alpha1/leaked-secrets.ts';
import { shortFingerprint } from '../../pkg/pki/index.ts';

/** A secret in a bundle or a machine config, by the fingerprint that the list of leaked secrets uses. */
export interface HeldSecret {
  readonly target: Target;
  readonly fingerprint: string;
  /** For a CA, the fingerprint of its certificate, which identifies it in the history. */
  readonly certificate?: string | undefined;
  /** The fingerprint under which a release before 0.13.0 listed it, if that was another one. */
  readonly formerly?: string | undefined;
  /** An encryption key that only decrypts. */
  readonly isReadOnly?: boolean;
}

/** How long after a rotation of only the join secrets a wider rotation still counts as a response to the same leak. */
const SPLIT_MS = 7 * 86_400_000;

/**
 * Infers what leaked from what the user replaces. If that is only join secrets, a worker's config leaked. Otherwise the
 * whole bundle did.
 */
export function leakedTargets(replaced: readonly Target[]): readonly Target[] {
  return replaced.every(isJoinTarget) ? JOIN_TARGETS : TARGETS;
}

/** The entries for the secrets in `held` that have leaked. They match by fingerprint, whatever the target. */
export function leakedAmong<Entry extends Pick<LeakedSecret, 'fingerprint'>>(
  leaked: readonly Entry[],
  held: readonly Pick<HeldSecret, 'fingerprint' | 'formerly'>[],
): Entry[] {
  return leaked.filter(({ fingerprint }) =>
    held.some((each) => each.fingerprint === fingerprint || each.formerly === fingerprint),
  );
}

/** The targets of the secrets in `held` that are among the leaked ones. */
export function leakedTargetsIn(
  held: readonly HeldSecret[],
  leaked: readonly Pick<LeakedSecret, 'fingerprint'>[],
): Target[] {
  const found = held.filter((secret) => leakedAmong(leaked, [secret]).length > 0);
  return TARGETS.filter((target) => found.some((secret) => secret.target === target));
}

/** The list with today's fingerprint for each of these secrets, which is the only one that a node reports. */
export function withCurrentFingerprints(leaked: readonly LeakedSecret[], held: readonly HeldSecret[]): LeakedSecret[] {
  const renamed = leaked.map((entry) => {
    const { fingerprint } = held.find(({ formerly }) => formerly === entry.fingerprint) ?? entry;
    return { ...entry, fingerprint };
  });
  return mergeLeaks(renamed, []);
}

/** What a `compromised` rotation finds before it starts. */
export interface LeakState {
  readonly leaked: readonly LeakedSecret[];
  readonly bundle: readonly HeldSecret[];
  readonly now: number;
}

/** Whether the bundle's secret for a target has leaked. */
export function isListed({ leaked, bundle }: Omit<LeakState, 'now'>, target: Target): boolean {
  return bundle.every((secret) => secret.target !== target || leakedAmong(leaked, [secret]).length > 0);
}

/**
 * The targets that a `compromised` rotation adds to an earlier leak, if it retries or continues the response to that
 * leak. Other secrets that were replaced since then have not leaked. `undefined` for a new leak.
 */
export function continuedLeak(state: LeakState, targets: readonly Target[]): readonly Target[] | undefined {
  const unlisted = targets.filter((target) => !isListed(state, target));
  // This is a retry if all targets but join secrets are already listed as leaked. An abort keeps the new join secrets,
  // so those are not on the list.
  if (unlisted.length < targets.length && unlisted.every(isJoinTarget)) return unlisted;
  const last = state.leaked.at(-1);
  if (last === undefined || state.now - Date.parse(last.listedAt) > SPLIT_MS) return undefined;
  const wasJoinOnly = state.leaked.every((each) => each.operation !== last.operation || isJoinTarget(each.target));
  return wasJoinOnly && !unlisted.some(isJoinTarget) ? TARGETS.filter((each) => !isJoinTarget(each)) : undefined;
}

/**
 * The targets of a `compromised` rotation to a source bundle. A secret that is the same in both bundles is skipped only
 * if an earlier part of the unfinished leak response installed it. Any other shared secret stays a target, so that the
 * source is refused.
 */
export function targetsAfterLeak(state: LeakState, asked: readonly Target[], differing: readonly Target[]): Target[] {
  const isInstalled = (target: Target): boolean =>
    !differing.includes(target) && !isListed(state, target) && state.leaked.some((each) => each.target === target);
  const rest = asked.filter((target) => !isInstalled(target));
  const isOpen = rest.length > 0 ? continuedLeak(state, rest) : leakedAmong(state.leaked, state.bundle).length > 0;
  return isOpen ? rest : [...asked];
}

/** How long schedules wait for the response to a declared leak. An unanswered leak must not stop them for good. */
const RESPONSE_MS = 10 * 60_000;

/** Whether a leak has just been declared, and none of its secrets is replaced yet. */
export function awaitsResponse(leaked: readonly LeakedSecret[], now: number): boolean {
  const last = leaked.at(-1);
  if (last === undefined || Math.abs(now - Date.parse(last.listedAt)) > RESPONSE_MS) return false;
  return !leaked.some(({ operation, revoked }) => revoked && operation === last.operation);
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

/** Names leaked secrets in a message, for example `talos 1f0c9a7be2d48c03 (listed by rotate-1)`. */
export function describeLeaks(entries: readonly LeakedSecret[]): string {
  return [...Map.groupBy(entries, ({ operation }) => operation)]
    .map(([operation, group]) => {
      const names = group.map(({ target, fingerprint }) => `${target} ${shortFingerprint(fingerprint)}`);
      return `${names.join(', ')} (listed by ${operation})`;
    })
    .join(', ');
}
