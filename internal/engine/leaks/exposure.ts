import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../../api/v1alpha1/leaked-secrets.ts';
import { mergeChanges } from '../../rotation/history/changes.ts';
import { missedLeaks } from '../../rotation/history/leak-order.ts';
import {
  type HeldSecret,
  isListed,
  leakedAmong,
  leakedTargetsIn,
  mergeLeaks,
  withCurrentFingerprints,
} from '../../rotation/leaks.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { type HistoryStore, readChanges } from '../../store/changes.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import { readyPlanes } from '../cluster-copy.ts';
import { publishedIn } from '../history/published.ts';
import type { Session } from '../session.ts';
import { MAX_FROM_COPY, readClusterCopy } from './cluster-copy.ts';
import { secretsInBundle, secretsInLayout, secretsOnNode } from './held.ts';

/** A leaked secret that nodes still use or trust. */
export interface ExposedSecret extends LeakedSecret {
  readonly nodes: readonly string[];
  /** Whether the store still holds this secret too. If so, only a rotation removes it from the nodes. */
  readonly isCurrent: boolean;
}

/** How the nodes compare with the list of leaked secrets. */
export interface Exposure {
  readonly exposed: readonly ExposedSecret[];
  /** Nodes that may hold a listed secret, because their config could not be read. */
  readonly unread: readonly string[];
  /** The targets whose listed secret the store still holds, whatever the nodes show. */
  readonly stored: readonly Target[];
  /** Whether any secret is listed. */
  readonly hasLeaked: boolean;
}

type Reader = Pick<Session, 'talos' | 'anyKube'>;

/**
 * The store's list of leaked secrets, merged with the cluster's copy of that list if an API server is ready. The copy
 * may be forged, so the result never proves an order. It can list an `upheld` secret as leaked, but not as revoked.
 * It includes the secrets that a declaration from an outdated store has missed.
 */
export async function knownLeaks(
  store: HistoryStore,
  session: Reader,
  machines: readonly MachineObservation[],
  upheld: readonly HeldSecret[] = [],
): Promise<LeakedSecret[]> {
  const ready = readyPlanes(machines);
  const copy = ready.length === 0 ? [] : await session.anyKube(ready, readClusterCopy).catch(() => []);
  const stored = await readLeaks(store);
  const overruled = leakedAmong(copy, upheld);
  const heard = copy.map((entry) => (overruled.includes(entry) ? { ...entry, revoked: false } : entry));
  const merged = mergeLeaks(stored, heard).slice(0, Math.max(stored.length, MAX_FROM_COPY));
  const open = merged.filter(({ revoked }) => !revoked);
  if (open.length === 0) return merged;
  const bundle = secretsInBundle((await store.readState()).bundle);
  const leaked = withCurrentFingerprints(merged, bundle);
  if (open.every(({ target }) => isListed({ leaked, bundle }, target))) return leaked;
  const history = mergeChanges(await readChanges(store, 'without-archive'), await publishedIn(session, machines));
  return mergeLeaks(leaked, missedLeaks({ leaked, bundle, history }));
}

/** The targets whose secret in the bundle is on the store's list. */
export async function leakedInBundle(store: HistoryStore): Promise<Target[]> {
  return leakedTargetsIn(secretsInBundle((await store.readState()).bundle), await readLeaks(store));
}

/** Finds the leaked secrets in the configs of the observed nodes. */
export async function readExposure(
  store: HistoryStore,
  session: Reader,
  machines: readonly MachineObservation[],
): Promise<Exposure> {
  const leaked = await knownLeaks(store, session, machines);
  if (leaked.length === 0) return { exposed: [], unread: [], stored: [], hasLeaked: false };
  const found = await Promise.all(
    machines.map(async (machine) => {
      const held = machine.talos.known ? await secretsOnNode(session, machine).catch(() => undefined) : undefined;
      return { name: machine.name, held };
    }),
  );
  const { bundle } = await store.readState();
  const current = [...secretsInBundle(bundle), ...secretsInLayout(await readCurrentLayout(store, bundle))];
  const onNodes = found.flatMap(({ name, held = [] }) => held.map((secret) => ({ name, ...secret })));
  const byFingerprint = Map.groupBy(onNodes, ({ fingerprint }) => fingerprint);
  // Two targets may share a leaked key that is listed only once, so report it for each target that uses it.
  const entries = withCurrentFingerprints(leaked, current);
  const listed = new Set(entries.map(({ fingerprint }) => fingerprint));
  const exposed = entries.flatMap((entry) =>
    [...Map.groupBy(byFingerprint.get(entry.fingerprint) ?? [], ({ target }) => target)].map(([target, holders]) => ({
      ...entry,
      target,
      nodes: [...new Set(holders.map(({ name }) => name))],
      isCurrent: current.some((each) => each.target === target && each.fingerprint === entry.fingerprint),
    })),
  );
  return {
    exposed,
    unread: found.filter(({ held }) => held === undefined).map(({ name }) => name),
    stored: TARGETS.filter((target) => current.some((each) => each.target === target && listed.has(each.fingerprint))),
    hasLeaked: true,
  };
}
