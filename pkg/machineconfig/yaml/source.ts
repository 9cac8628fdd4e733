import { MachineConfigError, type Place } from '../error.ts';

/** 16 MiB: four times the largest configuration that Ichor promises to support. */
const MAX_LENGTH = 16 * 1024 * 1024;

/** The text of a configuration, with its name for errors and its line ending. */
export interface SourceText {
  readonly text: string;
  readonly where: string | undefined;
  /** The line end of the first line; inserted lines use the same. */
  readonly eol: '\n' | '\r\n';
}

/**
 * Before parsing, refuses text that is too large or has characters that YAML parsers disagree on.
 *
 * @throws {MachineConfigError} `too-large`, `not-utf8` or `not-yaml`.
 */
export function sourceText(text: string, where?: string): SourceText {
  if (text.length > MAX_LENGTH) {
    throw new MachineConfigError('too-large', `has ${text.length} characters, the limit is ${MAX_LENGTH}`, { where });
  }
  if (!text.isWellFormed()) {
    const line = lineAt(text, text.search(/\p{Surrogate}/u));
    throw new MachineConfigError('not-utf8', 'holds half of a surrogate pair, which UTF-8 cannot carry', {
      where,
      line,
    });
  }
  // Go's parser treats some of these as line breaks and ours does not, so they would see different documents.
  const odd = ODD_CHARACTERS.exec(text);
  if (odd) {
    const code = odd[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
    throw new MachineConfigError('not-yaml', `holds the character U+${code}, which YAML parsers disagree on`, {
      where,
      line: lineAt(text, odd.index),
    });
  }
  return { text, where, eol: text[text.indexOf('\n') - 1] === '\r' ? '\r\n' : '\n' };
}

/**
 * The characters to refuse: a bare carriage return, the Unicode line breaks of YAML 1.1, and control characters. Go's
 * parser refuses control characters too, and our lexer uses some of them internally.
 */
const ODD_CHARACTERS = /\r(?!\n)|[\u2028\u2029]|(?![\t\n\r])\p{Cc}/u;

/** The 1-based line of an offset. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at !== -1 && at < offset; at = text.indexOf('\n', at + 1)) line++;
  return line;
}

/** The location of an offset, for an error. */
export function placeAt(source: SourceText, offset: number, field?: string): Place {
  return { where: source.where, line: lineAt(source.text, offset), field };
}

/** The offset at which the line of `offset` begins. */
export function lineStart(text: string, offset: number): number {
  return offset === 0 ? 0 : text.lastIndexOf('\n', offset - 1) + 1;
}

/** The offset after the newline that ends the line of `offset`, or the end of the text if there is none. */
export function lineEnd(text: string, offset: number): number {
  const end = text.indexOf('\n', offset);
  return end === -1 ? text.length : end + 1;
}
