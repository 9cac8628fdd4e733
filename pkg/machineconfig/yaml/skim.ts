import { CST, Lexer } from 'yaml';

/**
 * Selects the parts of a document to parse.
 *
 * Most of a configuration (kubelet arguments, files, manifests) has nothing to do with secrets. The lexer must see
 * every byte, because only it knows where a scalar ends. The parser and composer, which take four fifths of the time,
 * get only the selected keys. Skipped parts keep their bytes, because edits are applied by offset.
 */
export interface Interest {
  /** Top-level keys that are parsed in full. */
  readonly whole: ReadonlySet<string>;
  /** Top-level keys of which only some second-level keys are read. */
  readonly partial: ReadonlyMap<string, ReadonlySet<string>>;
}

/** The callbacks through which the skimmer reports what it finds. */
export interface SkimSink {
  /** The next lexeme to parse. */
  lexeme(text: string): void;
  /** Reports that `length` characters were skipped. */
  skip(length: number): void;
  /** Reports a top-level key (`parent` undefined) or a second-level key, whether or not it is parsed. */
  key(parent: string | undefined, key: string, offset: number): void;
  /** Reports the start of a document. */
  document(): void;
  /** Reports every token, whether or not it is parsed. The object is reused, so copy what must outlive the call. */
  word(word: Readonly<Word>): void;
}

/** The type of a lexeme; null if the lexer does not recognize it. */
type WordType = ReturnType<typeof CST.tokenType> | 'scalar';

/** A lexeme that is neither space nor comment. */
export interface Word {
  type: WordType;
  text: string;
  offset: number;
  /** The indent of the token's line, and the number of that line, not counting lines inside scalars. */
  indent: number;
  line: number;
  /** How many flow collections (`[`, `{`) enclose the token, including one that the token itself opens. */
  flowDepth: number;
}

/** Walks the lexemes of `text` once; linear, no recursion. */
export function skim(text: string, interest: Interest, sink: SkimSink): void {
  const walk = new Walk(interest, sink);
  for (const lexeme of new Lexer().lex(text)) walk.next(lexeme);
  walk.flush();
}

const SCALAR_MARK = '\u001f';
const DEPTH_CHANGES: ReadonlyMap<WordType, -1 | 1> = new Map([
  ['flow-map-start', 1],
  ['flow-seq-start', 1],
  ['flow-map-end', -1],
  ['flow-seq-end', -1],
]);

/** A sentinel for an unset or unknown indent. No line has this indent. */
export const NEVER = Number.POSITIVE_INFINITY;

class Walk {
  readonly #interest: Interest;
  readonly #sink: SkimSink;
  #offset = 0;
  #flowDepth = 0;
  #atLineStart = true;
  #indent = 0;
  readonly #current: Word = { type: 'space', text: '', offset: 0, indent: 0, line: 0, flowDepth: 0 };
  /** Set after the lexer announces a scalar. The next lexeme is then its text, even if it looks like YAML syntax. */
  #textFollows = false;
  #blockScalar = false;
  /** Leading spaces and the lexer's start-of-scalar character, buffered until the first token of the line is seen. */
  #pending: string[] = [];
  /** The indent of the key that is being skipped. */
  #skippingAt = NEVER;
  #topKey: string | undefined;
  #secondIndent: number | undefined;

  constructor(interest: Interest, sink: SkimSink) {
    this.#interest = interest;
    this.#sink = sink;
  }

  next(lexeme: string): void {
    if (this.#textFollows) {
      this.#textFollows = false;
      if (this.#blockScalar) this.#atLineStart = false;
      this.#word('scalar', lexeme);
      // Start a new line here, because the lexer emits no separate newline after the text of a block scalar.
      if (this.#blockScalar) this.#startLine();
      this.#blockScalar = false;
      return;
    }
    const type = CST.tokenType(lexeme) as WordType;
    if (type === 'scalar') {
      this.#textFollows = true;
      this.#blank(lexeme);
      return;
    }
    switch (type) {
      case 'newline':
        this.#blank(lexeme);
        this.#startLine();
        return;
      case 'space':
        if (this.#atLineStart && this.#pending.length === 0) this.#indent = lexeme.length;
        this.#blank(lexeme);
        return;
      case 'comment':
        this.#blank(lexeme);
        return;
      case 'byte-order-mark':
      case 'doc-mode':
      case 'doc-start':
      case 'doc-end':
      case 'directive-line':
        this.#boundary(type, lexeme);
        return;
      default:
        if (type === 'block-scalar-header') this.#blockScalar = true;
        if (type === 'flow-error-end') this.#flowDepth = 0;
        this.#word(type, lexeme);
    }
  }

  flush(): void {
    for (const lexeme of this.#pending.splice(0)) this.#emit(lexeme);
  }

  #startLine(): void {
    this.flush();
    this.#atLineStart = true;
    this.#indent = 0;
    this.#current.line++;
  }

  #boundary(type: WordType, lexeme: string): void {
    this.#skippingAt = NEVER;
    this.#flowDepth = 0;
    this.#topKey = undefined;
    this.#secondIndent = undefined;
    // A document starts at its `---` marker, or at its first line if it has none.
    if (type === 'doc-start' || type === 'doc-mode') this.#sink.document();
    this.#emit(lexeme);
  }

  #blank(lexeme: string): void {
    if (this.#atLineStart) this.#pending.push(lexeme);
    else this.#emit(lexeme);
  }

  #word(type: WordType, lexeme: string): void {
    if (this.#atLineStart && this.#flowDepth === 0) this.#firstWord(type, lexeme);
    this.#atLineStart = false;
    this.#flowDepth = Math.max(0, this.#flowDepth + (DEPTH_CHANGES.get(type) ?? 0));
    this.flush();
    const word = this.#current;
    word.type = type;
    word.text = lexeme;
    word.offset = this.#offset;
    word.indent = this.#indent;
    word.flowDepth = this.#flowDepth;
    this.#sink.word(word);
    this.#emit(lexeme);
  }

  /** Handles the first token of a line: decides whether its key is skipped, parsed or part of the key above. */
  #firstWord(type: WordType, lexeme: string): void {
    if (this.#indent > this.#skippingAt || (this.#indent === this.#skippingAt && type === 'seq-item-ind')) return;
    this.#skippingAt = NEVER;
    const key = keyText(type, lexeme);
    if (this.#indent === 0) {
      this.#topKey = key;
      this.#secondIndent = undefined;
      if (key === undefined) return;
      this.#sink.key(undefined, key, this.#offset);
      if (!this.#interest.whole.has(key) && !this.#interest.partial.has(key)) this.#skippingAt = 0;
      return;
    }
    this.#secondWord(key);
  }

  #secondWord(key: string | undefined): void {
    const partial = this.#interest.partial.get(this.#topKey ?? '');
    if (partial === undefined) return;
    // Take the indent of second-level keys from the first nested line. It stays unknown if that line has no key, as
    // with a YAML tag on its own line.
    this.#secondIndent ??= key === undefined ? NEVER : this.#indent;
    if (this.#indent !== this.#secondIndent || key === undefined) return;
    this.#sink.key(this.#topKey, key, this.#offset + this.#indent);
    if (!partial.has(key)) this.#skippingAt = this.#indent;
  }

  #emit(lexeme: string): void {
    const length = lengthOf(lexeme);
    this.#offset += length;
    if (this.#skippingAt === NEVER) this.#sink.lexeme(lexeme);
    else this.#sink.skip(length);
  }
}

/** The length of a lexeme in the source text. It is 0 for the control characters that the lexer inserts. */
function lengthOf(lexeme: string): number {
  return lexeme === SCALAR_MARK || lexeme === CST.DOCUMENT || lexeme === CST.FLOW_END ? 0 : lexeme.length;
}

/** The key name in a lexeme. Undefined unless the lexeme is a plain scalar or a quoted one without backslashes. */
function keyText(type: WordType, lexeme: string): string | undefined {
  if (type === 'scalar') return lexeme;
  if (type === 'single-quoted-scalar') return lexeme.slice(1, -1).replaceAll("''", "'");
  if (type !== 'double-quoted-scalar') return undefined;
  return lexeme.includes('\\') ? undefined : lexeme.slice(1, -1);
}
