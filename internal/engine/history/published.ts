import type { KubeClient } from '../../../pkg/kube/index.ts';
import {
  changeId,
  type History,
  mergeChanges,
  newestChanges,
  type SecretChange,
} from '../../rotation/history/changes.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { Changes } from '../../store/cluster-history.ts';
import { clusterCopy, readyPlanes } from '../cluster-copy.ts';
import type { Session } from '../session.ts';

/** The ConfigMap in `kube-system` that holds the cluster's copy of the history, and the key of that text. */
export const PUBLISHED = { name: 'ichor-history', key: 'changes.json' } as const;

const COPY = clusterCopy(PUBLISHED.name, PUBLISHED.key);

/** For each secret, a store publishes at most this many of its own changes, and keeps as many that others published. */
const SHARE = 25;

/** Larger than any valid copy of the history. A longer text is not parsed. */
const MAX_LENGTH = 512 * 1024;

/** Parses the cluster's copy of the history. A missing, damaged or oversized text gives an empty list. */
export function parsePublished(text: string | undefined): SecretChange[] {
  if (text === undefined || text.length > MAX_LENGTH) return [];
  try {
    return newestChanges(mergeChanges(Changes.parse(JSON.parse(text))), 2 * SHARE);
  } catch {
    return [];
  }
}

/**
 * Adds a store's own changes to the text of the cluster's copy of the history. Forged entries in that text cannot push
 * them out.
 */
export function withPublished(text: string | undefined, own: History): string {
  const ours = newestChanges(own, SHARE);
  const ids = new Set(ours.map(changeId));
  const { shared = [], others = [] } = Object.groupBy(parsePublished(text), (change) =>
    ids.has(changeId(change)) ? 'shared' : 'others',
  );
  return JSON.stringify(mergeChanges(ours, shared, newestChanges(others, SHARE)));
}

/** The cluster's copy of the history. It may make Ichor stop or ask, but it never justifies a change to a node. */
export async function readPublished(client: KubeClient): Promise<SecretChange[]> {
  return parsePublished(await COPY.read(client));
}

/** Reads the cluster's copy of the history through any ready API server. Empty if none is ready. */
export async function publishedIn(
  session: Pick<Session, 'anyKube'>,
  machines: readonly MachineObservation[],
): Promise<SecretChange[]> {
  const ready = readyPlanes(machines);
  return ready.length === 0 ? [] : session.anyKube(ready, readPublished).catch(() => []);
}

/** Adds a store's changes to the cluster's copy. Idempotent. */
export function publish(client: KubeClient, own: History): Promise<void> {
  return COPY.update(client, (text) => withPublished(text, own));
}
