import { parse, stringify } from 'yaml';
import type { z } from 'zod';
import type { DocumentStore } from './documents.ts';
import { StoreError } from './error.ts';

const UPDATE_ATTEMPTS = 20;

/** Reads and validates a document. Errors: `malformed`, which names a field but never quotes the text. */
export async function readTyped<T>(
  store: Pick<DocumentStore, 'readDocument'>,
  name: string,
  schema: z.ZodType<T>,
): Promise<T | undefined> {
  return parseTyped(name, await store.readDocument(name), schema);
}

function parseTyped<T>(name: string, text: string | undefined, schema: z.ZodType<T>): T | undefined {
  if (text === undefined) return undefined;
  let value: unknown;
  try {
    value = parse(text, { logLevel: 'error' });
  } catch {
    // A schema with a fallback also accepts a document that cannot be parsed.
    const fallback = schema.safeParse(undefined);
    if (fallback.success) return fallback.data;
    throw new StoreError('malformed', name, 'is not valid YAML. Restore it from a bundle export');
  }
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const field = result.error.issues[0]?.path.join('.') || 'the top level';
  throw new StoreError('malformed', name, `has an invalid value at ${field}. Restore it from a bundle export`);
}

/** Writes a value as a YAML document. */
export function writeTyped(store: Pick<DocumentStore, 'writeDocument'>, name: string, value: object): Promise<void> {
  return store.writeDocument(name, textOf(value));
}

/**
 * Changes a document that other processes may change too. If one does, `change` runs again on its result, so it must be
 * idempotent. It returns `undefined` to write nothing.
 */
export async function updateTyped<T extends object>(
  store: DocumentStore,
  name: string,
  schema: z.ZodType<T>,
  change: (present: T | undefined) => Promise<T | undefined> | T | undefined,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const text = await store.readDocument(name);
    const value = await change(parseTyped(name, text, schema));
    if (value === undefined) return;
    try {
      return await store.writeDocument(name, textOf(value), text === undefined ? { create: true } : { replaces: text });
    } catch (error) {
      const isRace = error instanceof StoreError && (error.kind === 'exists' || error.kind === 'conflict');
      if (!isRace || attempt === UPDATE_ATTEMPTS) throw error;
    }
  }
}

function textOf(value: object): string {
  return stringify(value, { lineWidth: 0, aliasDuplicateObjects: false });
}
