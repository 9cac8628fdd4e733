import { type Interest, NEVER } from './skim.ts';

/** Below this size, the lexer is fast enough without masking. */
const WORTH_MASKING = 256 * 1024;

/**
 * Blanks the unread parts of a very large text so that the lexer skips them in one step. The lines below a key that is
 * not in `interest` become one comment of the same length, so all offsets are preserved.
 *
 * Indentation shows where such a section ends only if no quote or bracket is open. Masking therefore stops at the first
 * line that might leave one open, and the lexer reads the rest in full.
 */
export function mask(text: string, interest: Interest): string {
  if (text.length < WORTH_MASKING) return text;
  const masked: string[] = [];
  let kept = 0;
  for (const { start, end } of idleRegions(text, interest)) {
    masked.push(text.slice(kept, start), '#'.padEnd(end - start - 1), '\n');
    kept = end;
  }
  masked.push(text.slice(kept));
  return masked.join('');
}

interface Region {
  readonly start: number;
  readonly end: number;
}

function idleRegions(text: string, interest: Interest): Region[] {
  const regions: Region[] = [];
  const levels = new Levels(interest);
  let idleFrom = 0;
  const close = (end: number) => {
    if (end - idleFrom > 1) regions.push({ start: idleFrom, end });
  };
  let at = 0;
  for (let next = text.indexOf('\n'); next !== -1; next = text.indexOf('\n', at)) {
    const begin = indentEnd(text, at);
    const isIdle = levels.isIdle(text, at, begin);
    if (!isIdle) close(at);
    if (!leavesNothingOpen(text.slice(begin, next))) return regions;
    at = next + 1;
    if (!isIdle) idleFrom = at;
  }
  close(at);
  return regions;
}

/** Tracks the keys in the first two levels of block mappings. */
class Levels {
  readonly #interest: Interest;
  /** The subkeys to read under the current top-level key, if only some are read. */
  #partial: ReadonlySet<string> | undefined;
  #second: number | undefined;
  /** Lines indented deeper than this belong to a key that is not read. */
  #idleBelow = NEVER;

  constructor(interest: Interest) {
    this.#interest = interest;
  }

  isIdle(text: string, lineStart: number, begin: number): boolean {
    const first = text.charAt(begin);
    if ('\r\n#'.includes(first)) return this.#idleBelow !== NEVER;
    const indent = begin - lineStart;
    const isItem = first === '-' && text[begin + 1] === ' ';
    if (indent > this.#idleBelow || (indent === this.#idleBelow && isItem)) return true;
    this.#idleBelow = NEVER;
    const key = keyAt(text, begin);
    if (indent === 0) this.#enterFirst(key, holdsFields(text, begin));
    else this.#enterSecond(key, indent);
    return false;
  }

  #enterFirst(key: string | undefined, holdsFields: boolean): void {
    this.#partial = key === undefined ? undefined : this.#interest.partial.get(key);
    this.#second = holdsFields ? undefined : NEVER;
    const isRead = key === undefined || this.#interest.whole.has(key) || this.#partial !== undefined;
    if (!isRead) this.#idleBelow = 0;
  }

  #enterSecond(key: string | undefined, indent: number): void {
    // Take the indent of second-level keys from the first nested line. If that line has no key, it stays unknown.
    this.#second ??= key === undefined ? NEVER : indent;
    if (indent === this.#second && key !== undefined && this.#partial?.has(key) === false) this.#idleBelow = indent;
  }
}

const PLAIN_KEY = /[A-Za-z0-9_./-]+(?=:[ \r\n])/y;

function keyAt(text: string, at: number): string | undefined {
  PLAIN_KEY.lastIndex = at;
  return PLAIN_KEY.exec(text)?.[0];
}

const BARE_KEY = /[A-Za-z0-9_./-]+: *(?:#.*)?\r?\n/y;

/** Whether a key has no value on its line, which means that the lines below are not a block scalar. */
function holdsFields(text: string, at: number): boolean {
  BARE_KEY.lastIndex = at;
  return BARE_KEY.test(text);
}

function indentEnd(text: string, at: number): number {
  let end = at;
  while (text.charCodeAt(end) === 32) end++;
  return end;
}

/** Matches the leading dashes of list items, or the `---` that begins a YAML document. */
const DASHES = /^(?:-(?:--)? +)*/;
/** A key in quotes with its colon. */
const QUOTED_KEY = /^(?:"(?:[^"\\]|\\.)*"|'[^']*')[ \t]*: */;
/** A separating tab or a byte order mark. Either could hide an opening quote or bracket from the checks below. */
const HIDING = /^\uFEFF|(?:^|[-:]) *\t/;
/** Matches an empty value, or quotes or brackets that close on the same line and contain no others. */
const CLOSED = /^(?:"(?:[^"\\]|\\.)*"|'[^']*'|\[[^[\]{}"'&*!#]*\]|\{[^[\]{}"'&*!#]*\})?[ \t]*(?:#.*)?\r?$/;
/** Matches a plain scalar or the header of a block scalar. */
const PLAIN = /^[^"'[{&*!?%@`#]/;

/** Whether a line certainly has no unclosed quote or bracket, and no anchor, alias or tag. */
function leavesNothingOpen(line: string): boolean {
  if (HIDING.test(line)) return false;
  const rest = line.replace(DASHES, '');
  // In plain text, the first colon followed by a space ends the key.
  const value = PLAIN.test(rest) ? rest.slice(rest.indexOf(': ') + 1).trimStart() : rest.replace(QUOTED_KEY, '');
  return PLAIN.test(value) || CLOSED.test(value);
}
