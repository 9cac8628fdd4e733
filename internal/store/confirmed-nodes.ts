import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { ApprovedNode } from '../../api/v1alpha1/rotation.ts';
import type { DocumentStore } from './documents.ts';
import { readTyped, updateTyped } from './typed-document.ts';

/**
 * The file that lists the nodes confirmed as cluster members in the last leak response. It outlives that operation, and
 * holds no secret.
 */
export const CONFIRMED_NODES_DOCUMENT = 'confirmed-nodes.yaml';

const ConfirmedNodes = z.object({ uid: z.string(), startedAt: z.string(), nodes: z.array(ApprovedNode) });

/** The nodes confirmed as cluster members in a leak response, with that operation's UID and start time. */
export type ConfirmedNodes = z.infer<typeof ConfirmedNodes>;

/** Reads the nodes confirmed as cluster members in the last leak response, or `undefined` if there was none. */
export function readConfirmedNodes(store: Pick<DocumentStore, 'readDocument'>): Promise<ConfirmedNodes | undefined> {
  return readTyped(store, CONFIRMED_NODES_DOCUMENT, ConfirmedNodes);
}

/** Stores the list of confirmed nodes, unless a later rotation has already stored its own. Idempotent. */
export async function saveConfirmedNodes(store: DocumentStore, list: ConfirmedNodes | undefined): Promise<void> {
  if (list === undefined) return;
  await updateTyped(store, CONFIRMED_NODES_DOCUMENT, ConfirmedNodes, (stored) =>
    isDeepStrictEqual(stored, list) || (stored !== undefined && stored.startedAt > list.startedAt) ? undefined : list,
  );
}
