import { describe, expect, it } from 'vitest';
import { AliasWeight } from './alias-weight.ts';
import { skim } from './skim.ts';

/** The number of tokens that the aliases in `text` expand to. */
function weightOf(text: string): number {
  const weight = new AliasWeight();
  let total = 0;
  const sink = { lexeme: () => undefined, skip: () => undefined, key: () => undefined, document: () => undefined };
  skim(text, { whole: new Set(), partial: new Map() }, { ...sink, word: (word) => (total = weight.add(word)) });
  return total;
}

describe('counting the tokens that YAML aliases expand to', () => {
  it.each([
    ['an anchor without an alias', 'a: &a [x, y]\nb: a\n', 0],
    ['an alias without an anchor', 'a: *a\n', 0],
    ['an alias of a scalar', 'a: &a x\nb: *a\n', 1],
    ['an anchor on a key', '&a x: y\nb: *a\n', 3],
    ['brackets and commas as tokens', 'a: &a [x, y]\nb: *a\n', 5],
    ['repeated aliases', 'a: &a [x, y]\nb: *a\nc: [*a, *a]\n', 15],
    ['nested aliases', 'a: &a [x, y]\nb: &b [*a, *a]\nc: *b\n', 25],
    ['a redefined anchor', 'a: &a x\nb: &a [x, y]\nc: *a\n', 5],
    ['a block mapping', 'a: &a\n  b: c\n  d: e\nf: *a\n', 6],
    ['a nested mapping followed by siblings', 'a:\n  b: &b\n    c: d\n  e: f\n  g: *b\n', 3],
    ['a deeply indented mapping', 'a:\n    b: &b\n      c: d\ne: *b\n', 3],
    ['items at the indent of their key', 'a: &a\n- x\n- y\n- z\nb: *a\n', 6],
    ['an anchor on one list item', '- &a x\n- *a\n- *a\n', 2],
    ['a list nested in a list item', '- &a\n  - x\n  - y\n- *a\n', 4],
    ['anchors in an unindented list', 'a:\n- &a x\n- &b [x, y]\n- *a\n- *b\n', 6],
    ['an anchor in a mapping inside a list item', '- a: &a x\n  b: *a\n', 4],
    ['a flow item that ends at a comma', '[&a x, y, *a, *a]\n', 2],
    ['a flow item that ends at a bracket', '[[&a x], y, *a]\n', 1],
    ['nested flow lists', '[&a [x, y], *a]\n', 5],
    ['a multi-line flow list', 'a: &a [x,\n y,\n z]\nb: *a\n', 7],
    ['closing brackets in the first column', 'a: &a [x,\n y,\n z\n]\nb: &b {c: d\n}\ne: [*a, *b]\n', 12],
    ['a block scalar', 'a: &a |\n  x\n  y\nb: *a\n', 2],
    ['an alias inside its own anchor', 'a: &a [x, *a]\n', 4],
    ['an inner anchor that shadows an outer one, as an upper bound', 'a: &a [&a x, *a]\nb: *a\n', 16],
    ['an anchor that shadows a smaller one, as an upper bound', '- &a x\n- b: &a [x, y]\n  c: *a\n', 8],
  ])('adds up the size of the anchored value for each alias: %s', (_what, text, words) => {
    expect(weightOf(text)).toBe(words);
  });

  it('still counts correctly when one YAML node has 20,000 anchors', () => {
    expect(weightOf(`a: ${'&a '.repeat(20_000)}[${'x, *b, '.repeat(5_000)}x]\nb: *a\n`)).toBe(40_002);
  });
});
