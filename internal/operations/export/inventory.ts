import { hash } from 'node:crypto';
import { z } from 'zod';
import { ageLabelOf, type BundleDocument, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import type { Inventory } from '../../rotation/history/custody.ts';
import { readBackupKeys } from '../../store/backup-keys.ts';
import { readBundleValues } from '../../store/changes.ts';
import { type DocumentStore, documentsIn } from '../../store/documents.ts';
import { readExport } from '../../store/read-export.ts';
import { readCurrentKeys, readRetiredKeys } from '../../store/retired-keys.ts';

const List = z.array(z.string());
const Label = z.object({ secrets: z.record(z.string(), z.string()), pending: List, keys: List, attached: List });
const NONE = documentsIn(new Map());

/** What a bundle and the documents beside it hold. */
export async function inventoryOf(bundle: SecretsBundle, documents: DocumentStore = NONE): Promise<Inventory> {
  const keysIn = async (store: DocumentStore): Promise<string[]> => [
    ...[...(await readCurrentKeys(store, bundle)), ...(await readRetiredKeys(store))].map(cipherFingerprint),
    ...(await readBackupKeys(store, bundle)).map((key) => hash('sha256', key.expose())),
  ];
  const keys = await keysIn(NONE);
  const attached = [...new Set(await keysIn(documents))].filter((each) => !keys.includes(each));
  return { secrets: await readBundleValues(documents, bundle), pending: [], keys, attached };
}

/** What an export holds. Errors: `malformed`. */
export async function inventoryOfExport(document: BundleDocument): Promise<Inventory> {
  const { documents, pending } = await readExport(document);
  return { ...(await inventoryOf(document.bundle, documentsIn(new Map(documents)))), pending };
}

/** What an export for age recipients holds, according to its header. Those of earlier releases do not say. */
export function labelledInventory(bytes: Uint8Array): Inventory | undefined {
  return labelIn(bytes, Label);
}

/** What else the header of an export for age recipients says. Those of 0.14.0 and earlier have neither field. */
const Form = z.object({ recipients: z.string().optional(), isPartial: z.boolean().optional() });

/** The header's label for an export. It has a digest of the recipients, which age itself does not record. */
export function labelFor(inventory: Inventory, recipients: readonly string[], isPartial: boolean): string {
  const digest = hash('sha256', [...new Set(recipients)].sort().join());
  return JSON.stringify({ ...inventory, recipients: digest, isPartial });
}

/** For whom an export is encrypted, and whether it is only a part of a bundle, as far as its header says. */
export function labelledForm(bytes: Uint8Array): z.infer<typeof Form> {
  return labelIn(bytes, Form) ?? {};
}

function labelIn<T>(bytes: Uint8Array, schema: z.ZodType<T>): T | undefined {
  try {
    return schema.parse(JSON.parse(ageLabelOf(bytes, 'the export') ?? ''));
  } catch {
    return undefined;
  }
}
