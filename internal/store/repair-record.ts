import { stringify } from 'yaml';
import { z } from 'zod';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { JOIN_TARGETS } from '../../pkg/pki/index.ts';
import { parseYaml } from '../../pkg/yaml/index.ts';
import type { RepairRecord } from '../rotation/repair/model.ts';
import { readingFile } from './directory/text-file.ts';
import type { DocumentStore } from './documents.ts';
import { StoreError } from './error.ts';

/** It holds no secret and is not encrypted: an abort must work for a user who cannot encrypt for every recipient. */
export const REPAIR_DOCUMENT = 'config-apply.yaml';

const Strings = z.array(z.string());

const Stored = z.object({
  abandoned: Strings,
  rebootRequired: Strings,
  sent: z.record(
    z.string(),
    z.object({
      at: z.number(),
      targets: z.array(z.enum(CA_TARGETS)),
      join: z.array(z.enum(JOIN_TARGETS)).optional(),
      apiServers: Strings,
      mayNeedReboot: z.boolean(),
    }),
  ),
  staleTokenIds: Strings.optional(),
  reboot: z
    .object({ node: z.string(), bootId: z.string(), since: z.number(), sentAt: z.number().optional() })
    .optional(),
});

/** The state of `ichor config apply`; empty if none is stored. */
export async function readRepairRecord(store: DocumentStore): Promise<RepairRecord> {
  const text = await store.readDocument(REPAIR_DOCUMENT);
  if (text === undefined) return { abandoned: [], rebootRequired: [], sent: {} };
  const parsed = Stored.safeParse(readingFile(REPAIR_DOCUMENT, () => parseYaml(text)));
  if (parsed.success) return parsed.data;
  throw new StoreError('malformed', REPAIR_DOCUMENT, `is damaged: ${z.prettifyError(parsed.error)}`);
}

/** Stores it durably. */
export function writeRepairRecord(store: DocumentStore, record: RepairRecord): Promise<void> {
  return store.writeDocument(REPAIR_DOCUMENT, stringify(record));
}
