import { z } from 'zod';
import { KeyChange } from '../../api/v1alpha1/resources/cluster.ts';
import type { DocumentStore } from './documents.ts';
import { type Evidence, readEvidence } from './evidence.ts';
import { readTyped, updateTyped } from './typed-document.ts';

const HISTORY_DOCUMENT = 'cluster-history.yaml';

/** The part of an operation's evidence that shows that it ran. */
const Completion = z.object({ operation: z.string(), completedAt: z.string(), targets: z.array(z.string()) });
export type Completion = z.infer<typeof Completion>;

/** What the controller must remember when custom resources are deleted or recreated. It holds no secrets. */
const ClusterHistory = z.object({
  /** Newest first. */
  keyChanges: z.array(KeyChange).default([]),
  /** The boots in which etcd loaded the CA of a rotation that was then aborted. */
  staleBoots: z.array(z.string()).default([]),
  /** The operations whose evidence was deleted by the retention limit, newest first. */
  completions: z.array(Completion).default([]),
});
export type ClusterHistory = z.infer<typeof ClusterHistory>;

export async function readHistory(store: Pick<DocumentStore, 'readDocument'>): Promise<ClusterHistory> {
  return (await readTyped(store, HISTORY_DOCUMENT, ClusterHistory)) ?? ClusterHistory.parse({});
}

/** `change` may run more than once. */
export function updateHistory(
  store: DocumentStore,
  change: (present: ClusterHistory) => Partial<ClusterHistory>,
): Promise<void> {
  return updateTyped(store, HISTORY_DOCUMENT, ClusterHistory, (present = ClusterHistory.parse({})) => ({
    ...present,
    ...change(present),
  }));
}

/** The stored proof that an operation of this name completed on the cluster. */
export async function readCompletion(store: DocumentStore, operation: string): Promise<Completion | undefined> {
  const evidence = await readEvidence(store, operation);
  if (evidence !== undefined) return completionOf(evidence);
  return (await readHistory(store)).completions.find((each) => each.operation === operation);
}

export function completionOf({ operation, completedAt, replaced }: Evidence): Completion {
  return { operation, completedAt, targets: replaced.map(({ target }) => target) };
}
