import { parse, stringify } from 'yaml';
import type { z } from 'zod';
import type { DocumentStore } from './documents.ts';
import { StoreError } from './error.ts';

/** Reads and validates a document. Errors: `malformed`, which names a field but never quotes the text. */
export async function readTyped<T>(
  store: Pick<DocumentStore, 'readDocument'>,
  name: string,
  schema: z.ZodType<T>,
): Promise<T | undefined> {
  const text = await store.readDocument(name);
  if (text === undefined) return undefined;
  let value: unknown;
  try {
    value = parse(text, { logLevel: 'error' });
  } catch {
    throw new StoreError('malformed', name, 'is not valid YAML. Restore it from a bundle export');
  }
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const field = result.error.issues[0]?.path.join('.') || 'the top level';
  throw new StoreError('malformed', name, `has an invalid value at ${field}. Restore it from a bundle export`);
}

/** Writes a value as a YAML document. */
export function writeTyped(store: Pick<DocumentStore, 'writeDocument'>, name: string, value: object): Promise<void> {
  return store.writeDocument(name, stringify(value, { lineWidth: 0, aliasDuplicateObjects: false }));
}
