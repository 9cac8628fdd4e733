import { Composer, type CST, type Document, isScalar, Lexer, Parser } from 'yaml';
import { checkTree, type Refuse } from './check-tree.ts';
import { YamlError } from './error.ts';
import { overLimit, YAML_LIMITS } from './limits.ts';

/** `failsafe` keeps every scalar a string, as Go does when it decodes into a string field. */
export type YamlSchema = 'core' | 'failsafe';

/**
 * Parses the non-empty documents of untrusted YAML or JSON in bounded time and memory. Node ranges are offsets into
 * `text`.
 *
 * @throws {YamlError}
 */
export function parseDocuments(text: string, schema: YamlSchema = 'core'): Document.Parsed[] {
  if (text.length > YAML_LIMITS.bytes) throw new YamlError(overLimit(YAML_LIMITS.bytes / 2 ** 20, 'MiB'));
  if (lineAt(text, text.length) > YAML_LIMITS.lines) throw new YamlError(overLimit(YAML_LIMITS.lines, 'lines'));
  let first: YamlError | undefined;
  const refuse: Refuse = (problem, offset) => {
    // Keep the first error, because the YAML composer catches it and reports it again for each enclosing collection.
    first ??= hclError(text) ?? new YamlError(pasteProblem(text, offset) ?? problem, lineAt(text, offset));
    throw first;
  };
  const documents: Document.Parsed[] = [];
  // Convert each lone carriage return to a newline, because Go's parser accepts it as a line break.
  for (const document of createComposer(schema, refuse).compose(tokensOf(text.replace(/\r(?!\n)/g, '\n'), refuse))) {
    const [error] = document.errors;
    if (error !== undefined) refuse(invalid(error.code), error.pos[0]);
    if (documents.push(document) > YAML_LIMITS.documents) {
      refuse(overLimit(YAML_LIMITS.documents, 'documents'), document.range[0]);
    }
  }
  checkTree(documents, refuse);
  return documents.filter(({ contents }) => contents !== null && !(isScalar(contents) && contents.source === ''));
}

/** Parses a file of at most one document. @throws {YamlError} */
export function parseOneDocument(text: string, schema: YamlSchema = 'core'): Document.Parsed | undefined {
  const [first, second] = parseDocuments(text, schema);
  const wrong = isScalar(first?.contents) ? (hclError(text) ?? wrapperError(String(first.contents.value))) : undefined;
  if (wrong !== undefined) throw wrong;
  if (second !== undefined)
    throw new YamlError('has an unexpected second YAML document', lineAt(text, second.range[0]));
  return first;
}

/** The plain value of a document from {@link parseDocuments}, which has already bounded its aliases. */
export function plainValue(document: Document | undefined): unknown {
  try {
    return document?.toJS({ maxAliasCount: -1 });
  } catch {
    throw new YamlError('is not valid YAML (a merge key does not refer to a mapping)');
  }
}

/** Parses one document to a plain value; `undefined` for an empty file. @throws {YamlError} */
export function parseYaml(text: string, schema: YamlSchema = 'core'): unknown {
  return plainValue(parseOneDocument(text, schema));
}

/** The line of an offset, counted from one. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = 0; at < offset; at += 1) {
    if (text[at] === '\n' || (text[at] === '\r' && text[at + 1] !== '\n')) line += 1;
  }
  return line;
}

function* tokensOf(text: string, refuse: Refuse): Generator<CST.Token> {
  const parser = new Parser();
  let tokens = 0;
  let entries = 0;
  for (const lexeme of new Lexer().lex(text)) {
    tokens += 1;
    if (lexeme === ':' || lexeme === '-') entries += 1;
    if (entries > YAML_LIMITS.entries) refuse(overLimit(YAML_LIMITS.entries, 'keys and list items'), parser.offset);
    if (tokens > YAML_LIMITS.tokens) refuse(overLimit(YAML_LIMITS.tokens, 'YAML tokens'), parser.offset);
    for (const token of parser.next(lexeme)) {
      if (token.type === 'error') refuse(invalid('UNEXPECTED_TOKEN'), token.offset);
      yield token;
    }
    // Allow two entries beyond the nesting limit: the stack also holds the YAML document and the current scalar.
    if (parser.stack.length > YAML_LIMITS.depth + 2) {
      refuse(overLimit(YAML_LIMITS.depth, 'levels of nesting'), parser.offset);
    }
  }
  yield* parser.end();
}

function createComposer(schema: YamlSchema, refuse: Refuse): Composer {
  // The library's search for duplicate keys is quadratic, so checkTree does it instead.
  const composer = new Composer({ schema, merge: true, stringKeys: true, uniqueKeys: false, logLevel: 'silent' });
  // Stop at the first error. By default the composer collects them all, and one string of bad escapes has millions.
  const onError = (at: number | number[] | { offset: number }, code: string, _: string, isWarning?: boolean): void => {
    if (isWarning === true) return;
    refuse(invalid(code), typeof at === 'number' ? at : Array.isArray(at) ? (at[0] ?? 0) : at.offset);
  };
  Reflect.set(composer, 'onError', onError);
  return composer;
}

/** Describes damage from pasting text out of a web page or a chat, for which the parser's own message is no help. */
function pasteProblem(text: string, offset: number): string | undefined {
  if (text.startsWith('```')) return 'starts with a Markdown code fence';
  const isNear = text.slice(Math.max(0, offset - 80), offset + 80).includes(':\u00A0');
  return isNear ? 'has a non-breaking space after a colon' : undefined;
}

/** `terraform output` prints HCL unless it gets a flag. Depending on its values, YAML refuses that or sees one string. */
function hclError(text: string): YamlError | undefined {
  if (!/^\s*(<<EOT\s|(\{\s*)?"?[\w-]+"? += )/.test(text)) return undefined;
  return new YamlError(
    'is HCL, not YAML or JSON. Use terraform output -json NAME for secrets, and terraform output -raw NAME for a config',
  );
}

/** For a file that is one string: kubectl prints a Secret's file in base64, and `terraform output -json` quotes one. */
function wrapperError(value: string): YamlError | undefined {
  const hasFields = (text: string): boolean => /^(\w+:\s|\{\s*"\w+":)/m.test(text) && !text.includes('\uFFFD');
  if (hasFields(value)) return new YamlError('is one quoted string. Use terraform output -raw NAME, or jq -r');
  const isBase64 = /^[\w+/=\s]+$/.test(value) && hasFields(Buffer.from(value, 'base64').toString('utf8'));
  return isBase64 ? new YamlError('is base64. Decode it with base64 -d') : undefined;
}

function invalid(code: string): string {
  return `is not valid YAML (${code.toLowerCase().replaceAll('_', ' ')})`;
}
