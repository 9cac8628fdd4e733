import { describe, expect, it } from 'vitest';
import { type Block, holds, inOrder, withBlock, withoutBlocks } from './trust-list.ts';

const block = (id: string): Block => ({ id, pem: `${id}\n` });
const [older, newer, other, another] = [block('old'), block('new'), block('other'), block('another')];

/** Reduces an edited list of accepted CAs to the IDs of its PEM blocks: those in each entry, and those to be added. */
function ids({ entries, added }: ReturnType<typeof withBlock>) {
  return { entries: entries.map((entry) => entry.map(({ id }) => id)), added: added.map(({ id }) => id) };
}

describe('replacing an old PEM block with a new one in a list of accepted CAs', () => {
  it.each<[string, Block[][], string[][], string[]]>([
    ['appends the new block if neither is listed', [[other], [another]], [['other'], ['another']], ['new']],
    ['adds the new block to an empty list', [], [], ['new']],
    ['replaces the old block in place', [[other], [older], [another]], [['other'], ['new'], ['another']], []],
    ['keeps a listed new block and removes the old', [[older], [other], [newer]], [[], ['other'], ['new']], []],
    ['removes an old block that follows the new one', [[newer], [older]], [['new'], []], []],
    ['removes a duplicate of the new block', [[newer], [newer, other]], [['new'], ['other']], []],
    ['replaces two old blocks with one new block', [[older], [older]], [['new'], []], []],
    ['replaces a block inside a multi-block entry', [[other, older, another]], [['other', 'new', 'another']], []],
  ])('lists the new block exactly once: %s', (_what, entries, expected, added) => {
    expect(ids(withBlock(entries, newer, older))).toEqual({ entries: expected, added });
  });

  it('appends the new block and keeps all others if no block to remove is given', () => {
    expect(ids(withBlock([[older], [other]], newer, undefined))).toEqual({
      entries: [['old'], ['other']],
      added: ['new'],
    });
  });
});

describe('removing PEM blocks from a list of accepted CAs', () => {
  it('removes only the given blocks, and leaves emptied list entries in place', () => {
    expect(ids(withoutBlocks([[older], [other, newer], [another]], [older, newer]))).toEqual({
      entries: [[], ['other'], ['another']],
      added: [],
    });
  });
});

describe('ordering the PEM blocks of a list of accepted CAs so that the issuing CA comes first', () => {
  it.each<[string, Block[][], string[][], string[]]>([
    ['puts the new block first and appends the old one', [[older], [other]], [['new'], ['other']], ['old']],
    ['swaps the old and new blocks', [[older], [other], [newer]], [['new'], ['other'], ['old']], []],
    ['keeps blocks that are already in order', [[newer], [older]], [['new'], ['old']], []],
    ['removes a duplicate block', [[older], [newer], [older]], [['new'], ['old'], []], []],
    ['adds both blocks if neither is listed', [[other]], [['other']], ['new', 'old']],
  ])('lists the new CA before the old CA, once each: %s', (_what, entries, expected, added) => {
    expect(ids(inOrder(entries, newer, older))).toEqual({ entries: expected, added });
  });

  it('puts the new CA in the position of the old CA when the old CA is dropped', () => {
    expect(ids(inOrder([[older], [other], [newer]], newer, undefined, older))).toEqual({
      entries: [['new'], ['other'], []],
      added: [],
    });
    expect(ids(inOrder([[other], [older]], newer, undefined, older))).toEqual({
      entries: [['other'], ['new']],
      added: [],
    });
  });

  it('keeps the original text of a block that is already listed', () => {
    const written: Block = { id: 'new', pem: 'new, as somebody wrote it\n' };

    expect(inOrder([[written]], newer, undefined, older).entries[0]?.[0]).toBe(written);
  });
});

describe('searching a trust list', () => {
  it('finds a PEM block at any position in any entry', () => {
    expect(holds([[other], [another, newer]], newer)).toBe(true);
    expect(holds([[other], [another]], newer)).toBe(false);
    expect(holds([], newer)).toBe(false);
  });
});
