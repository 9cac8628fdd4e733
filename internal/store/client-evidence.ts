import { z } from 'zod';
import { ClientsStatus } from '../../api/v1alpha1/clients.ts';
import type { AccessList } from '../rotation/access/model.ts';
import { ACCESS_KINDS } from '../rotation/access/targets.ts';
import { GENERAL_LIMIT } from '../rotation/clients/limits.ts';
import type { DocumentStore } from './documents.ts';
import { readTyped, writeTyped } from './typed-document.ts';

const Kind = z.enum(ACCESS_KINDS);
const Items = z.array(z.object({ kind: Kind, name: z.string(), detail: z.string() })).readonly();

/** Releases before 0.6.0 stored no `isPartial`, only a limit that begins like this. */
const PARTIAL_LIMIT = 'The logs do not cover the whole rotation.';

/** Whether complete logs have this stored limit too: the time that they cover, or the general caveat. */
export function isStandingLimit(limit: string): boolean {
  return limit === GENERAL_LIMIT || /^The [^:]+ covers \S+Z to \S+Z\.$/.test(limit);
}

/** The fields of a completed operation's stored results that describe API clients and changes of access. */
export const CLIENT_EVIDENCE_FIELDS = {
  /** The clients that used an old or unknown credential after the start. */
  oldCredentialUse: z
    .object({
      total: z.int(),
      clients: ClientsStatus.shape.list,
      limits: z.array(z.string()).readonly(),
      isPartial: z.boolean().optional(),
    })
    .overwrite((use) =>
      use.limits.some((limit) => limit.startsWith(PARTIAL_LIMIT)) ? { ...use, isPartial: true } : use,
    )
    .optional(),
  /** After a leak: how the access list at the end differs from the one at the start. */
  accessChanges: z.object({ added: Items, removed: Items, unchecked: z.array(z.string()).readonly() }).optional(),
};

const BASELINE_DOCUMENT = 'access-baseline.yaml';

const Baseline = z.object({
  operation: z.string(),
  items: Items,
  unread: z.array(z.object({ kinds: z.array(Kind), message: z.string() })),
});

/** Stores the access list at the start of the operation with this UID, in place of any earlier one. */
export function writeAccessBaseline(store: DocumentStore, operation: string, list: AccessList): Promise<void> {
  return writeTyped(store, BASELINE_DOCUMENT, { operation, ...list });
}

export async function readAccessBaseline(store: DocumentStore, operation: string): Promise<AccessList | undefined> {
  const baseline = await readTyped(store, BASELINE_DOCUMENT, Baseline);
  return baseline?.operation === operation ? baseline : undefined;
}
