import { Composer, type Document, isMap, Parser, type YAMLMap } from 'yaml';
import { MachineConfigError } from '../error.ts';
import { AliasWeight } from './alias-weight.ts';
import { mask } from './mask.ts';
import { isNull, scalarOf } from './nodes.ts';
import { type Interest, type SkimSink, skim, type Word } from './skim.ts';
import { lineAt, placeAt, type SourceText, sourceText } from './source.ts';

/** The nesting limit. It is deeper than any real configuration, and far too shallow to overflow the stack. */
const MAX_DEPTH = 100;

/** The maximum number of tokens that all aliases may expand to. A real configuration has very few. */
const MAX_ALIASED = 200_000;

/** One YAML document of a machine config. */
export interface ConfigDocument {
  /** `v1alpha1` for the legacy document, otherwise the document's `kind`. */
  readonly kind: string;
  readonly map: YAMLMap;
  /** The offset of its `---`, or of its first line if it has no marker. */
  readonly start: number;
}

/** A machine config in which only the parts needed to find and replace its secrets are parsed. */
export interface ParsedMachineConfig extends SourceText {
  readonly documents: readonly ConfigDocument[];
  /** The v1alpha1 document, which every config that Talos accepts has. */
  readonly legacy: ConfigDocument;
}

/** The YAML keys to parse: those that hold secrets, identify the config's format, or hold settings that Ichor reads. */
const INTEREST: Interest = {
  whole: new Set([
    ...['version', 'apiVersion', 'kind', 'name', 'issuingCA', 'acceptedCAs', 'issuer', 'accepted', 'config'],
    ...['clusterName', 'endpoint', 'clusterID', 'clusterSecret', 'apiPort', 'bootTimeout'],
  ]),
  partial: new Map([
    ['machine', new Set(['type', 'token', 'ca', 'acceptedCAs', 'time'])],
    [
      'cluster',
      new Set([
        ...['id', 'clusterName', 'controlPlane', 'ca', 'acceptedCAs', 'aggregatorCA', 'serviceAccount', 'etcd'],
        ...['secretboxEncryptionSecret', 'aescbcEncryptionSecret', 'secret', 'token'],
      ]),
    ],
  ]),
};

/**
 * Parses a machine configuration: one or more YAML documents, including the `v1alpha1` document that Talos's own loader
 * requires.
 *
 * @param where the node or file, for errors.
 * @throws {MachineConfigError} with the line, for text that is not a machine configuration.
 */
export function parseMachineConfig(text: string, where?: string): ParsedMachineConfig {
  const source = sourceText(text, where);
  const reader = new Reader(source);
  skim(mask(text, INTEREST), INTEREST, reader);
  const documents = reader.end();
  const [legacy] = documents.filter((document) => document.kind === 'v1alpha1');
  if (legacy === undefined) {
    const message = 'has no v1alpha1 document (machine: and cluster:); expected a whole Talos machine configuration';
    throw new MachineConfigError('not-a-machine-configuration', message, { where });
  }
  return { ...source, documents, legacy };
}

/** The document of a kind. */
export function documentOf(config: ParsedMachineConfig, kind: string): ConfigDocument | undefined {
  return config.documents.find((document) => document.kind === kind);
}

class Reader implements SkimSink {
  readonly #source: SourceText;
  readonly #parser = new Parser();
  // Scalars stay strings, so that numbers beyond 2^53 and YAML 1.1 spellings are preserved. This class checks for
  // duplicate keys itself, because the library's check takes quadratic time.
  readonly #composer = new Composer({
    schema: 'failsafe',
    uniqueKeys: false,
    prettyErrors: false,
    keepSourceTokens: true,
  });
  readonly #documents: ConfigDocument[] = [];
  readonly #weight = new AliasWeight();
  #keys = new Set<string>();
  #skipped = 0;

  constructor(source: SourceText) {
    this.#source = source;
  }

  lexeme(text: string): void {
    this.#closeGap();
    this.#parse(text);
  }

  skip(length: number): void {
    this.#skipped += length;
  }

  /** Passes skipped lines to the parser as a comment of the same length, so that its offsets stay correct. */
  #closeGap(): void {
    const length = this.#skipped;
    this.#skipped = 0;
    if (length === 0) return;
    this.#parse('#'.padEnd(length - 1));
    this.#parse('\n');
  }

  #parse(text: string): void {
    for (const token of this.#parser.next(text)) this.#compose(this.#composer.next(token));
    if (this.#parser.stack.length > MAX_DEPTH) this.#tooDeep(this.#parser.offset);
  }

  document(): void {
    this.#keys = new Set();
  }

  key(parent: string | undefined, key: string, offset: number): void {
    const path = parent === undefined ? key : `${parent}.${key}`;
    if (this.#keys.has(path)) {
      throw new MachineConfigError('duplicate-key', 'duplicate key', placeAt(this.#source, offset, path));
    }
    this.#keys.add(path);
    if (key === '<<') {
      const message = 'a merge key can bring in certificates and keys from elsewhere; write the fields out';
      throw new MachineConfigError('indirect-value', message, placeAt(this.#source, offset, path));
    }
  }

  word(word: Readonly<Word>): void {
    if (word.flowDepth > MAX_DEPTH) this.#tooDeep(word.offset);
    if (isUnterminated(word)) {
      throw new MachineConfigError('not-yaml', 'unterminated quoted string', placeAt(this.#source, word.offset));
    }
    if (this.#weight.add(word) > MAX_ALIASED) {
      const message = `its aliases expand to more than ${MAX_ALIASED} words; Talos refuses such a document too`;
      throw new MachineConfigError('aliases', message, placeAt(this.#source, word.offset));
    }
  }

  end(): readonly ConfigDocument[] {
    for (const token of this.#parser.end()) this.#compose(this.#composer.next(token));
    this.#compose(this.#composer.end());
    return this.#documents;
  }

  #tooDeep(offset: number): never {
    throw new MachineConfigError(
      'nesting',
      `is nested more than ${MAX_DEPTH} levels deep`,
      placeAt(this.#source, offset),
    );
  }

  #compose(composed: Iterable<Document.Parsed>): void {
    for (const document of composed) this.#add(document);
  }

  #add(document: Document.Parsed): void {
    const [error] = document.errors;
    if (error !== undefined) {
      throw new MachineConfigError('not-yaml', error.message, placeAt(this.#source, error.pos[0]));
    }
    const { contents } = document;
    if (contents === null || isNull(contents)) return;
    if (!isMap(contents)) {
      const message = 'expected a document of fields, found a list or a single value';
      throw new MachineConfigError('not-a-machine-configuration', message, placeAt(this.#source, contents.range[0]));
    }
    const kind = scalarOf(contents, 'kind') ?? 'v1alpha1';
    this.#refuseDuplicate(kind, scalarOf(contents, 'name'), contents.range[0]);
    this.#documents.push({ kind, map: contents, start: document.range[0] });
  }

  readonly #seen = new Map<string, number>();

  #refuseDuplicate(kind: string, name: string | undefined, offset: number): void {
    const id = name === undefined ? kind : `${kind} ${name}`;
    const earlier = this.#seen.get(id);
    if (earlier !== undefined) {
      const message = `a second ${id} document; the first is at line ${lineAt(this.#source.text, earlier)}`;
      throw new MachineConfigError('duplicate-document', message, placeAt(this.#source, offset));
    }
    this.#seen.set(id, offset);
  }
}

/** Whether a quoted string is never closed. In a skipped section, the parser would not detect this. */
function isUnterminated({ type, text }: Readonly<Word>): boolean {
  // A doubled or backslash-escaped quote does not close the string.
  if (type === 'single-quoted-scalar') return !/(?:^|[^'])(?:'')*'$/.test(text.slice(1));
  return type === 'double-quoted-scalar' && !/(?:^|[^\\])(?:\\\\)*"$/.test(text.slice(1));
}
