import { Document, isCollection, isScalar, stringify, visit } from 'yaml';
import { withoutBom } from './encoding.ts';
import { parseOneDocument, plainValue } from './parse.ts';

/** Sets the value at a path of keys and list indexes. Missing parents are created. */
export interface YamlEdit {
  readonly path: readonly (string | number)[];
  readonly value: unknown;
}

/**
 * Edits a user's YAML or JSON file. If the edits only replace strings, every other byte stays. Adding entries keeps
 * comments and order, but may change indentation. A file with aliases is written out in full, so that an edit never
 * changes a second place.
 *
 * @throws {YamlError}
 */
export function editYaml(text: string, edits: readonly YamlEdit[]): string {
  const parsed = parseOneDocument(text);
  const isEditable = parsed !== undefined && !hasAliases(parsed);
  const spliced = isEditable ? spliceStrings(text, parsed, edits) : undefined;
  if (spliced !== undefined) return spliced;
  const document: Document = isEditable
    ? parsed
    : new Document(plainValue(parsed) ?? {}, { aliasDuplicateObjects: false });
  for (const edit of edits) setValue(document, edit);
  const written = /^\s*\{\s*"/.test(withoutBom(text))
    ? `${JSON.stringify(plainValue(document), undefined, 2)}\n`
    : document.toString({ lineWidth: 0, indent: indentOf(text), indentSeq: !/^- /m.test(text) });
  return text.includes('\r\n') ? written.replace(/\r?\n/g, '\r\n') : written;
}

/** The width of the first indentation in a file. */
export function indentOf(text: string): number {
  return /^( {2,8})[^\s#]/m.exec(text)?.[1]?.length ?? 2;
}

function setValue(document: Document, { path, value }: YamlEdit): void {
  for (let depth = 1; depth < path.length; depth += 1) {
    const parent = document.getIn(path.slice(0, depth), true);
    // Recreate a missing or empty parent. kubectl writes an empty list as null, and talosctl an empty mapping as {}.
    if (isCollection(parent) && parent.items.length > 0) continue;
    document.setIn(path.slice(0, depth), document.createNode(typeof path[depth] === 'number' ? [] : {}));
  }
  document.setIn(path, document.createNode(value));
}

function spliceStrings(text: string, document: Document, edits: readonly YamlEdit[]): string | undefined {
  const splices = new Map<number, { readonly end: number; readonly text: string }>();
  for (const { path, value } of edits) {
    const node = document.getIn(path, true);
    if (typeof value !== 'string' || !isScalar(node) || !node.range || typeof node.value !== 'string') return undefined;
    if (node.value === value) continue;
    if (node.type?.startsWith('BLOCK')) return undefined;
    const isPlain = node.type === 'PLAIN' && /^[\w+/=@.-]+$/.test(value) && stringify(value) === `${value}\n`;
    splices.set(node.range[0], { end: node.range[1], text: isPlain ? value : JSON.stringify(value) });
  }
  return [...splices]
    .sort(([a], [b]) => b - a)
    .reduce((result, [start, splice]) => result.slice(0, start) + splice.text + result.slice(splice.end), text);
}

function hasAliases(document: Document): boolean {
  let found = false;
  visit(document, {
    Alias() {
      found = true;
      return visit.BREAK;
    },
  });
  return found;
}
