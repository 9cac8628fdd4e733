import { BundleError } from './error.ts';
import type { BundlePlace, FieldPath } from './layout.ts';
import { lineNear, maskedValue, templateValue, type Value, valueAt } from './source.ts';

/** Reads a required field. Errors: `missing`, and `redacted` for a masked or templated value. */
export function requiredValue(place: BundlePlace, field: FieldPath): Value {
  const value = optionalValue(place, field);
  if (value !== undefined) return value;
  const { source, map, prefix } = place;
  throw new BundleError(
    'missing',
    { path: source.path, line: lineNear(source, map, field), field: prefix + field.join('.') },
    'is missing or empty. Restore the file from a backup',
  );
}

/** The value of a field that may be absent. Errors: `redacted` for a masked or templated value. */
export function optionalValue(place: BundlePlace, field: FieldPath): Value | undefined {
  const value = valueAt(place.source, place.map, field, place.prefix);
  if (value === undefined) return undefined;
  const at = { path: place.source.path, line: value.line, field: value.field };
  if (/^\*+$/.test(value.text)) throw maskedValue(at);
  // Bundles kept in Git often contain references for vals, envsubst, a template engine or 1Password.
  if (/^(ref\+|\$\{|\{\{|vault:|op:\/\/)/.test(value.text)) throw templateValue(at);
  return value;
}

/** Decodes standard base64 as strictly as Go does: line breaks are skipped, and other stray characters refused. */
export function decodeBase64(text: string, fail: (problem: string) => BundleError): Buffer {
  const compact = text.replace(/[\r\n]/g, '');
  if (compact.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(compact)) {
    throw fail('is not base64');
  }
  return Buffer.from(compact, 'base64');
}
