import { describe, expect, it } from 'vitest';
import { mask } from './mask.ts';

const INTEREST = { whole: new Set(['kind']), partial: new Map([['machine', new Set(['ca'])]]) };
const BULK = `${'#'.padEnd(1023)}\n`.repeat(256);

/** Masks `text`, padded to the size at which masking starts, and returns it without the padding. */
function masked(text: string): string {
  const result = mask(BULK + text, INTEREST);
  expect(result.length).toBe(BULK.length + text.length);
  return result.slice(BULK.length).replaceAll(/ {2,}\n/g, '…\n');
}

describe('masking (blanking) the parts of a large YAML file that need no parsing', () => {
  it.each([
    [
      'unread keys, and keeps the keys',
      'machine:\n  ca:\n    crt: x\n  files:\n    - a: "b"\n    - c\n  end: 1\nother:\n- x: y\nkind: z\n',
      'machine:\n  ca:\n    crt: x\n  files:\n#…\n  end: 1\nother:\n#…\nkind: z\n',
    ],
    ['an unread key at the end of the file', 'machine:\n  files:\n    - a\n    - b\n', 'machine:\n  files:\n#…\n'],
    [
      'a key, including empty lines and unindented comments',
      'other:\r\n  a: 1\n\n\r\n# b\n  c: 2\nkind: z\n',
      'other:\r\n#…\nkind: z\n',
    ],
    ['a key followed by only an empty line', 'other:\r\n\r\nkind: z\n', 'other:\r\n#\nkind: z\n'],
    [
      'a key with an unindented list',
      'machine:\n  files:\n  - a\n  - b\n  ca: 1\n',
      'machine:\n  files:\n#…\n  ca: 1\n',
    ],
    [
      'a key that begins with a dash',
      'machine:\n  files: a\n  -x: b\n    deep: 1\n  ca: 1\n',
      'machine:\n  files: a\n  -x: b\n#…\n  ca: 1\n',
    ],
    [
      'the header of a block, whatever its text looks like',
      'machine:\n  files: |\n    machine:\n      ca:\n    it is\n  ca: 1\n',
      'machine:\n  files: |\n#…\n  ca: 1\n',
    ],
    [
      'keys of the second level, whatever its indent',
      'machine: # c\r\n    ca: 1\n    files:\n      a: 1\nmachine:\n  files:\n    b: 1\n    c: 2\n',
      'machine: # c\r\n    ca: 1\n    files:\n#…\nmachine:\n  files:\n#…\n',
    ],
    ['a key named constructor', 'constructor:\n  a: 1\nkind: z\n', 'constructor:\n#…\nkind: z\n'],
  ])('blanks content that Ichor does not read: under %s', (_what, text, expected) => {
    expect(masked(text)).toBe(expected);
  });

  it.each([
    ['below a key that is read in full', 'kind:\n  x:\n    y: 1\n    z: 2\n'],
    ['below a key of the second level that is read', 'machine:\n  ca:\n    crt:\n      - a\n      - b\n'],
    ['between keys that are read', 'machine:\n  ca:\n    # one\n\n    # two\n\r\n    crt: 1\n'],
    ['below a quoted key, which may be one that is read', '"machine":\n  files:\n    a: 1\n    b: 2\n'],
    ['below a quoted key of the second level', 'machine:\n  "ca": x\n      deep: 1\n      deeper: 2\n  ca: 1\n'],
    ['below a single-quoted key of the second level', "machine:\n  'files': x\n      deep: 1\n  ca: 1\n"],
    ['below an item', 'machine:\n  - files: x\n      deep: 1\n      deeper: 2\n  ca: 1\n'],
    ['below a key with a space before its colon', 'machine:\n  files: a\n  x : 1\n    b: 2\n    c: 3\n  ca: 1\n'],
    ['whose nesting level is ambiguous', 'machine:\n     a b: 1\n  ca:\n     crt:\n       AAA\n       BBB\n'],
    ['in a block scalar that replaces a mapping', 'machine: |\n  files:\n    a: 1\n    b: 2\n'],
    ['that is an empty line', 'machine:\n  files:\n\n  ca: 1\n'],
    ['in brackets that began with the document', '--- {a: x,\nother:\n  b,\n  c: d\n}\n'],
    ['in brackets after a byte order mark', '\uFEFF{a: x,\nother:\n  b,\n  c: d\n}\n'],
    ['in brackets after a tab', 'machine: \t{a: x,\n  files:\n    b,\n    c: d\n}\n'],
    ['in a quote', 'machine:\n  env: "foo\ncluster:\n  bar"\n  x:\n    y: 1\n'],
    ['in a single quote', "machine:\n  env: 'foo\ncluster:\n  bar'\n  x:\n    y: 1\n"],
  ])('keeps content that Ichor may need to read: %s', (_where, text) => {
    expect(masked(text)).toBe(text);
  });

  const afterLine = (line: string) => masked(`machine:\n  ca:\n    ${line}\n  files:\n    b: 1\n    c: 2\n`);

  it.each([
    ...['a', 'a b', 'a:', 'a: b', 'a b: c', 'a:b "c', 'a: b "c', 'a: b: "c', "it's", '-a: [b]', '-', '---'],
    ...['a: "b"', "a: 'b'", 'a: "b \\" c"', '"a"', '"a": b', '"a" : b', "'a': [b]", "'a' :  {b: c}", '"a":{b: c}'],
    ...['"ab": c', "'ab': c", "a: 'bc'", 'a\uFEFFb'],
    ...['a: [b, c]', 'a: {b: c}', '[a]', '{a: b}', 'a: [b] # "c', 'a:  "b" \t', 'a: "b"\r', 'a\r', 'a: {b: c}\r', '\r'],
    ...['- a', '- - "a"', '-  a: [b]', '- # "a', '# "a', '# a: "b', 'a: # "b', '- |', 'a: >-', '|x', '> "a'],
  ])('continues past a line that leaves no quote or bracket open: %j', (line) => {
    expect(afterLine(line)).toBe(`machine:\n  ca:\n    ${line}\n  files:\n#…\n`);
  });

  it.each([
    ...['a: "b', "a: 'b", 'a: "b\\"', '"a', "'a", '"a": "b', "'a': [b", '"a" : "b', "'a' : {b", '"a" "b', '"a\\": b'],
    ...[
      'a: [b',
      'a: {b: c',
      '[a',
      '{a: b',
      'a: [b # ]',
      'a: {b # }',
      'a: [b] "c',
      'a: {b: c} d',
      'a: "b" c',
      "a: 'b' c",
    ],
    ...[
      'a: ["b"]',
      'a: {b: [c]}',
      'a: [{b: c}]',
      "'it''s': a",
      '- "a',
      '- [a, b',
      '- {a: b',
      '- - "a',
      '- a:  "b',
      '--- "a',
    ],
    ...['&a b', 'a: &b c', '- &a b: c', '*a', 'a: *b', '- *a : b', '!a b', 'a: !b c', '- !a b: c', '? a', '- ? a: b'],
    ...['a: [*b]', 'a: {b: &c d}', 'a: [!b c]', '% a: b', '@a: b', '`a: b', 'a: %b', 'a: @b', 'a: `b', 'a: ? b'],
    ...['a:\t"b', 'a: \t[b', '-\t"a', '- \t"a', '\t"a', '"a":\t"b', '- a:\t{b', '---\t"a'],
    '-  "a',
  ])('stops at the line %j, which may open a quote or bracket, or use an anchor, alias or tag', (line) => {
    expect(afterLine(line)).toBe(`machine:\n  ca:\n    ${line}\n  files:\n    b: 1\n    c: 2\n`);
  });

  it('masks nothing if the first line opens a multi-line flow mapping', () => {
    const text = `{a: x,\nother:\n  b,\n  c: d\n}\n${BULK}`;

    expect(mask(text, INTEREST)).toBe(text);
  });

  it('leaves a text of less than 256 KiB alone', () => {
    const text = (bulk: string) => `${bulk}other:\n  b: 1\n`;
    const bulk = BULK.slice('other:\n  b: 1\n'.length);

    expect(text(bulk)).toHaveLength(262_144);
    expect(mask(text(bulk), INTEREST)).toBe(`${bulk}other:\n#     \n`);
    expect(mask(text(bulk.slice(1)), INTEREST)).toBe(text(bulk.slice(1)));
  });
});
