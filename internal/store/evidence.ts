import { z } from 'zod';
import { CLIENT_EVIDENCE_FIELDS } from './client-evidence.ts';
import { type DocumentStore, isDocumentName } from './documents.ts';
import { readTyped, writeTyped } from './typed-document.ts';

const StoredProbe = z.object({
  target: z.string().optional(),
  what: z.string(),
  where: z.string().optional(),
  label: z.string().optional(),
  outcome: z.string(),
  message: z.string(),
});

/**
 * Releases up to 0.8.0 stored only `what`. These patterns describe what they wrote, so they must not follow a change of
 * wording.
 */
const Probe = StoredProbe.transform((probe) => ({
  ...probe,
  where: probe.where ?? probe.what.replace(/^.*? (at|in) /, ''),
  label: probe.label ?? probe.what.replace(/^.*? at | \(.*\)$/g, ''),
}));

/** What was observed when an operation completed. It holds no secrets, and it outlives the operation. */
const Evidence = z.object({
  /** The name and the Kubernetes endpoint in a control plane's config. Releases up to 0.11.0 stored neither. */
  clusterName: z.string().optional(),
  endpoint: z.string().optional(),
  operation: z.string(),
  uid: z.string(),
  type: z.string(),
  requestedBy: z.string().optional(),
  /** Who or what acknowledged the operation's hand-off and approved its new key, one sentence each. */
  confirmations: z.array(z.string()).optional(),
  startedAt: z.string(),
  completedAt: z.string(),
  replaced: z.array(z.object({ target: z.string(), old: z.string().optional(), new: z.string() })),
  nodes: z.array(
    z.object({ name: z.string(), role: z.string(), talos: z.string().optional(), kubernetes: z.string().optional() }),
  ),
  /** Each attempt to use an old credential. `outcome` says whether the cluster refused it (see `RefusalProof`). */
  probes: z.array(Probe),
  /** Other checks that passed. */
  checks: z.array(z.object({ check: z.string(), time: z.string(), message: z.string() })),
  objectsRewritten: z.int().optional(),
  ...CLIENT_EVIDENCE_FIELDS,
  /** What the operation skipped or left to the user, one sentence each. */
  gaps: z.array(z.string()),
  /** Where the replaced service-account key was published outside the cluster. */
  externalIssuer: z.string().optional(),
  /** After a leak, what only the user can change. */
  leftToUser: z.array(z.string()).optional(),
  /** After a leak, the targets whose leaked secret was still in the bundle. Releases up to 0.16.1 did not store them. */
  leaked: z.array(z.string()).optional(),
});

export type Evidence = z.infer<typeof Evidence>;

function documentOf(operation: string): string {
  return `evidence-${operation}.yaml`;
}

export function writeEvidence(store: DocumentStore, evidence: Evidence): Promise<void> {
  return writeTyped(store, documentOf(evidence.operation), evidence);
}

export async function readEvidence(store: DocumentStore, operation: string): Promise<Evidence | undefined> {
  return isDocumentName(documentOf(operation)) ? readTyped(store, documentOf(operation), Evidence) : undefined;
}
