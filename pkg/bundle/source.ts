import { isAlias, isMap, isScalar, type ParsedNode, type Scalar, visit, type YAMLMap } from 'yaml';
import { decodeText, lineAt, mapYamlError, parseOneDocument } from '../yaml/index.ts';
import { BundleError, type Place } from './error.ts';

/** A text that was read as one YAML (or JSON) mapping, with the position of every value kept. */
export interface Source {
  readonly path: string;
  readonly text: string;
  readonly root: YAMLMap;
  /** The 1-based line of a character offset. */
  lineOf(offset: number): number;
}

/** A string value and its position in the text. */
export interface Value {
  readonly text: string;
  readonly field: string;
  readonly line: number;
  /** Offsets of the value as written, quotes and block header included. */
  readonly start: number;
  readonly end: number;
  readonly style: string;
}

/** Runs a YAML reader, and reports its errors as a malformed file at `path`. */
export function readingYaml<T>(path: string, read: () => T): T {
  return mapYamlError(read, ({ problem, line }) => new BundleError('malformed', { path, line }, problem));
}

/** Decodes UTF-8 or UTF-16. A byte order mark is kept, so that encoding gives the same bytes again. */
export function decodeFile(bytes: Uint8Array, path: string): string {
  return readingYaml(path, () => decodeText(bytes));
}

/**
 * Parses one YAML mapping. Every scalar stays a string, as in Talos, so a token of digits is not a number.
 * Refuses syntax errors, duplicate keys, a second document, anchors, aliases and tags, with the line. A value that is
 * written once and used twice could not be replaced in one place only.
 */
export function parseSource(text: string, path: string): Source {
  if (text.trim() === '' || text.trim() === '\uFEFF') throw new BundleError('missing', { path }, 'is empty');
  const lineOf = (offset: number): number => lineAt(text, offset);
  const root = mapYamlError(
    () => parseOneDocument(text, 'failsafe')?.contents,
    ({ problem, line }) => {
      const written = line === undefined ? '' : (text.split('\n')[line - 1] ?? '');
      // Give a specific error for an unquoted `******` or `{{ template }}`, which YAML reads as an alias or a mapping.
      if (/: \*+\s*$/.test(written)) return maskedValue({ path, line });
      if (written.includes(': {{')) return templateValue({ path, line });
      return new BundleError('malformed', { path, line }, problem);
    },
  );
  if (!isMap(root)) throw new BundleError('malformed', { path, line: 1 }, 'is not a mapping of fields to values');
  refuseSharing(root, path, lineOf);
  return { path, text, root, lineOf };
}

function refuseSharing(root: YAMLMap, path: string, lineOf: (offset: number) => number): void {
  visit(root, {
    Node(_key, node) {
      const isShared = isAlias(node) || node.anchor !== undefined;
      if (!isShared && node.tag === undefined) return;
      throw new BundleError(
        'unsupported',
        { path, line: lineOf(node.range?.[0] ?? 0) },
        `YAML ${isShared ? 'anchors and aliases' : 'tags'} are not supported in this file; write the plain value`,
      );
    },
  });
}

/** The mapping at `path` below `map`, or `undefined`. */
export function mapAt(map: YAMLMap, path: readonly string[]): YAMLMap | undefined {
  let at: YAMLMap = map;
  for (const key of path) {
    const next = at.get(key, true);
    if (!isMap(next)) return undefined;
    at = next;
  }
  return at;
}

/** The line to report for a missing value at `path`: that of its nearest existing parent. */
export function lineNear(source: Source, map: YAMLMap, path: readonly string[]): number {
  const parents = path.map((_key, index) => mapAt(map, path.slice(0, index))).filter((parent) => parent !== undefined);
  return source.lineOf(parents.at(-1)?.range?.[0] ?? 0);
}

/**
 * The string at `path` below `map`. Returns `undefined` if the field is absent, empty or null, because Go's decoder,
 * which Talos and Terraform use, treats them alike. `prefix` is prepended to `path` in messages.
 */
export function valueAt(source: Source, map: YAMLMap, path: readonly string[], prefix = ''): Value | undefined {
  const field = prefix + path.join('.');
  const node = mapAt(map, path.slice(0, -1))?.get(path.at(-1), true);
  if (node === undefined) return undefined;
  const [start, end] = (node as unknown as ParsedNode).range ?? [0, 0];
  const line = source.lineOf(start);
  if (!isScalar(node)) {
    throw new BundleError('malformed', { path: source.path, line, field }, 'is a list or a mapping; expected a string');
  }
  const scalar = node as Scalar<unknown>;
  const style = scalar.type ?? 'PLAIN';
  const text = typeof scalar.value === 'string' ? scalar.value : '';
  if (text === '' || (style === 'PLAIN' && /^(~|null|Null|NULL)$/.test(text))) return undefined;
  return { text, field, line, start, end, style };
}

/** The error for a value that a tool masked when it printed the file. */
export function maskedValue(place: Place): BundleError {
  return new BundleError(
    'redacted',
    place,
    'is masked (******), so nothing can be signed with this file; use the original',
  );
}

/** The error for a placeholder that a password manager or a template engine fills in. */
export function templateValue(place: Place): BundleError {
  return new BundleError(
    'redacted',
    place,
    'is a template reference, not a value. Render the template and pipe it to ichor cluster import with --secrets -',
  );
}
