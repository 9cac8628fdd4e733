import type { Word } from './skim.ts';

interface OpenAnchor {
  readonly name: string;
  readonly startsAt: number;
  readonly indent: number;
  readonly line: number;
  readonly flowDepth: number;
  /** Whether the anchor's line starts a list item, in which case the next item ends the anchored node. */
  readonly isInItem: boolean;
}

/**
 * Counts the tokens that a document's aliases would expand to, without expanding them. The end of an anchored node is
 * estimated from indents and brackets. The estimate errs on the late side, so the count is never too small.
 */
export class AliasWeight {
  #words = 0;
  #aliased = 0;
  #line = -1;
  #isInItem = false;
  #previous: Word['type'] = null;
  /** A stack of the anchors whose nodes have not ended, outermost first. */
  readonly #open: OpenAnchor[] = [];
  /** For each anchor name, the token count at the start of the outermost unfinished YAML node with that anchor. */
  readonly #openSince = new Map<string, number>();
  readonly #closed = new Map<string, number>();

  /** Adds a token, and returns the number of tokens that all aliases so far expand to. */
  add(word: Readonly<Word>): number {
    if (word.line !== this.#line) {
      this.#line = word.line;
      this.#isInItem = word.type === 'seq-item-ind';
    }
    // Close the anchors that end before this token. A block scalar's content never ends one, whatever its indent.
    if (this.#previous !== 'block-scalar-header') this.#closeBefore(word);
    this.#previous = word.type;
    this.#words++;
    if (word.type === 'anchor') {
      const name = word.text.slice(1);
      const { indent, line, flowDepth } = word;
      this.#open.push({ name, startsAt: this.#words, indent, line, flowDepth, isInItem: this.#isInItem });
      if (!this.#openSince.has(name)) this.#openSince.set(name, this.#words);
    } else if (word.type === 'alias') {
      const weight = this.#weightOf(word.text.slice(1));
      this.#words += weight;
      this.#aliased += weight;
    }
    return this.#aliased;
  }

  #weightOf(name: string): number {
    const openSince = this.#openSince.get(name);
    return openSince === undefined ? (this.#closed.get(name) ?? 0) : this.#words - openSince;
  }

  #closeBefore(word: Readonly<Word>): void {
    for (
      let last = this.#open.at(-1);
      last !== undefined && isBehind(word, this.#isInItem, last);
      last = this.#open.at(-1)
    ) {
      this.#open.pop();
      this.#closed.set(last.name, this.#words - last.startsAt);
      if (this.#openSince.get(last.name) === last.startsAt) this.#openSince.delete(last.name);
    }
  }
}

/** Whether a token comes after the end of an anchored node. `isInItem` is true if its line starts a list item. */
function isBehind(word: Readonly<Word>, isInItem: boolean, anchor: OpenAnchor): boolean {
  if (word.flowDepth < anchor.flowDepth) return true;
  if (word.flowDepth > 0) return word.type === 'comma' && word.flowDepth === anchor.flowDepth;
  if (word.line === anchor.line || word.type === 'flow-seq-end' || word.type === 'flow-map-end') return false;
  if (word.indent !== anchor.indent) return word.indent < anchor.indent;
  // List items may have the same indent as their parent key.
  return anchor.isInItem || !isInItem;
}
