import { parse, stringify } from 'yaml';
import type { z } from 'zod';
import { unknownIn, unknownProblem, withUnknownFields } from '../../api/v1alpha1/index.ts';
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
  const value = valueIn(text);
  if (value === undefined) {
    // A schema with a fallback also accepts a document that cannot be parsed.
    const fallback = schema.safeParse(undefined);
    if (fallback.success) return fallback.data;
    throw new StoreError('malformed', name, 'is not valid YAML. Restore it from a bundle export');
  }
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const field = result.error.issues[0]?.path.join('.') || 'the top level';
  const unknown = unknownValues(schema, value);
  const problem = unknown ? `${unknown}. Otherwise, restore` : `has an invalid value at ${field}. Restore`;
  throw new StoreError('malformed', name, `${problem} it from a bundle export`);
}

/** The value of a document; `undefined` if it is not YAML. */
function valueIn(text: string): unknown {
  try {
    return parse(text, { logLevel: 'error' });
  } catch {
    return undefined;
  }
}

function unknownValues(schema: z.ZodType, value: unknown): string | undefined {
  return unknownProblem(unknownIn(schema, value).filter(({ kind }) => kind === 'value'));
}

/** Writes a value as a YAML document. */
export function writeTyped(store: Pick<DocumentStore, 'writeDocument'>, name: string, value: object): Promise<void> {
  return store.writeDocument(name, textOf(value));
}

/**
 * Changes a document that other processes may change too. If one does, `change` runs again on its result, so it must be
 * idempotent. It returns `undefined` to write nothing. Fields that the schema does not know are kept.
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
    const stored = valueIn(text ?? '');
    // A schema with a fallback reads a document with an unknown value as empty, and the write would then erase it.
    const unknown = unknownValues(schema, stored);
    if (unknown !== undefined) throw new StoreError('later-release', name, unknown);
    const next = textOf(withUnknownFields(schema, stored, value));
    try {
      return await store.writeDocument(name, next, text === undefined ? { create: true } : { replaces: text });
    } catch (error) {
      const isRace = error instanceof StoreError && (error.kind === 'exists' || error.kind === 'conflict');
      if (!isRace || attempt === UPDATE_ATTEMPTS) throw error;
    }
  }
}

function textOf(value: unknown): string {
  return stringify(value, { lineWidth: 0, aliasDuplicateObjects: false });
}
