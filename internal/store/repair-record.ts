import { z } from 'zod';
import { parseYaml } from '../../pkg/yaml/index.ts';
import type { RepairRecord } from '../rotation/repair/model.ts';
import type { DocumentStore } from './documents.ts';
import { StoreError } from './error.ts';
import { readingFile } from './files/text-file.ts';
import { updateTyped } from './typed-document.ts';

/**
 * The file in which repairs keep their state. It holds no secret and is not encrypted: an abort must work for a user
 * who cannot encrypt for every recipient.
 */
export const REPAIR_DOCUMENT = 'config-apply.yaml';

const Strings = z.array(z.string());

const Stored = z.object({
  abandoned: Strings,
  rebootRequired: Strings,
  rebootIfDown: Strings.default([]),
  staleTokenIds: Strings.default([]),
  restore: z.object({ etcdStartedAt: z.number(), kubelets: Strings }).optional(),
  /** Earlier releases kept a repair's progress in these two fields. */
  sent: z.record(z.string(), z.object({ apiServers: Strings, mayNeedReboot: z.boolean() })).optional(),
  reboot: z.object({ node: z.string(), bootId: z.string(), sentAt: z.number().optional() }).optional(),
});

/** What repairs must remember beyond one operation; empty if nothing is stored. */
export async function readRepairRecord(store: Pick<DocumentStore, 'readDocument'>): Promise<RepairRecord> {
  const text = await store.readDocument(REPAIR_DOCUMENT);
  if (text === undefined) return { abandoned: [], rebootRequired: [], rebootIfDown: [], staleTokenIds: [] };
  const parsed = Stored.safeParse(readingFile(REPAIR_DOCUMENT, () => parseYaml(text)));
  if (!parsed.success)
    throw new StoreError('malformed', REPAIR_DOCUMENT, `is damaged: ${z.prettifyError(parsed.error)}`);
  const { sent = {}, reboot, ...record } = parsed.data;
  return Object.keys(sent).length === 0 && reboot === undefined ? record : { ...record, legacy: { sent, reboot } };
}

/** Stores the repair record durably. */
export function writeRepairRecord(store: DocumentStore, { legacy, ...record }: RepairRecord): Promise<void> {
  return updateTyped<object>(store, REPAIR_DOCUMENT, Stored, () => ({ ...record, ...legacy }));
}
