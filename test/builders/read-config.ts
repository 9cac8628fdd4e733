import { parseAllDocuments } from 'yaml';

// biome-ignore lint/suspicious/noExplicitAny: a test reads whatever fields it names
export type Fields = any;

/** Parses a machine config's YAML documents, and indexes them by `kind`. The legacy v1alpha1 one is under `old`. */
export function documentsOf(config: string): Record<string, Fields> {
  const all = parseAllDocuments(config, { intAsBigInt: true }).map((document) => document.toJS() as Fields);
  return Object.fromEntries(all.map((each) => [each.kind ?? 'old', each]));
}

/** Returns the kind, field and message of the error that refuses a config, or `undefined` if there is no error. */
export function configRefusal(
  render: () => unknown,
): { readonly kind: string; readonly field: string | undefined; readonly message: string } | undefined {
  try {
    render();
  } catch (error) {
    const { kind, field, message } = error as { kind: string; field?: string; message: string };
    return { kind, field, message };
  }
  return undefined;
}
