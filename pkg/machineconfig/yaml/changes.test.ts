import { describe, expect, it } from 'vitest';
import { isMap, isSeq, type ParsedNode, parseDocument, type Scalar, type YAMLMap, type YAMLSeq } from 'yaml';
import { type Changes, changesOf } from './change.ts';
import { applyEdits, type Edit } from './edits.ts';
import type { Value } from './emit.ts';

/** Applies a change to the root mapping of `text`. */
function changedWhole(text: string, change: (changes: Changes, root: YAMLMap) => Edit[]): string {
  const root = parseDocument(text, { keepSourceTokens: true }).contents;
  if (!isMap(root)) throw new Error('the text holds fields');
  return applyEdits(text, change(changesOf({ text, eol: '\n', where: undefined }), root));
}

/** Applies a change to the `machine` mapping and returns its lines. */
function changed(lines: string, change: (changes: Changes, machine: YAMLMap) => Edit[]): string {
  const text = `machine:\n${lines}`;
  const machine = parseDocument(text, { keepSourceTokens: true }).get('machine');
  if (!isMap(machine)) throw new Error('machine holds fields');
  const eol = text.includes('\r\n') ? '\r\n' : '\n';
  return applyEdits(text, change(changesOf({ text, eol, where: undefined }), machine)).slice('machine:\n'.length);
}

function node(map: YAMLMap, key: string): ParsedNode {
  return map.get(key, true) as unknown as ParsedNode;
}

function list(map: YAMLMap, key: string): YAMLSeq {
  const found = node(map, key);
  if (!isSeq(found)) throw new Error(`${key} is a list`);
  return found;
}

describe('setting a YAML scalar', () => {
  const set = (lines: string, text: string) =>
    changed(lines, (changes, machine) => changes.setScalar(node(machine, 'ca') as Scalar.Parsed, text));

  it.each([
    ['a plain scalar', '  ca: abc # kept\n', 'def', '  ca: def # kept\n'],
    ['a value that looks like a number', '  ca: abc\n', '1_000', '  ca: "1_000"\n'],
    ['a value that looks like a boolean', '  ca: abc\n', 'Yes', '  ca: "Yes"\n'],
    ['a value that looks like null', '  ca: abc\n', 'null', '  ca: "null"\n'],
    ['a URL', '  ca: abc\n', 'https://10.0.0.9:6443', '  ca: https://10.0.0.9:6443\n'],
    ['a value that ends in a colon', '  ca: abc\n', 'https://host:', '  ca: "https://host:"\n'],
    ['single quotes', "  ca: 'abc' # kept\n", 'def', "  ca: 'def' # kept\n"],
    ['a value with an apostrophe', "  ca: 'abc'\n", "d'ef", '  ca: "d\'ef"\n'],
    ['a multi-line quoted value', "  ca: 'abc'\n", 'd\nef\n', '  ca: "d\\nef\\n"\n'],
    ['double quotes', '  ca: "abc"\n', 'def', '  ca: "def"\n'],
    ['a block', '  ca: | # kept\n    a\n    b\n  z: 1\n', 'c\nd\n', '  ca: | # kept\n    c\n    d\n  z: 1\n'],
    ['a block with its own indent', '  ca: |2\n     a\n  z: 1\n', 'c\n', '  ca: |2\n     c\n  z: 1\n'],
    ['a block that drops its newline', '  ca: |-\n    a\n  z: 1\n', 'c\nd\n', '  ca: |\n    c\n    d\n  z: 1\n'],
    ['a folded block', '  ca: >\n    a\n  z: 1\n', 'c\n\nd\n', '  ca: |\n    c\n\n    d\n  z: 1\n'],
    ['a final block without a newline', '  ca: |\n    a', 'c\n', '  ca: |\n    c\n'],
    ['a final block and a value that both lack a newline', '  ca: |\n    a', 'c', '  ca: |\n    c'],
    ['a block that begins with an empty line', '  ca: |\n\n    a\n  z: 1\n', 'c\n', '  ca: |\n    c\n  z: 1\n'],
    ['a block that keeps its newlines', '  ca: |2+ # kept\n    a\n  z: 1\n', 'c\n', '  ca: |2 # kept\n    c\n  z: 1\n'],
    ['an empty block', '  ca: | # kept\n  z: 1\n', 'c\nd\n', '  ca: "c\\nd\\n" # kept\n  z: 1\n'],
    ['an empty block with indicators', '  ca: >2-\n\n  z: 1\n', 'c', '  ca: "c"\n\n  z: 1\n'],
    ['a block with a blank first line', '  ca: |\n   \n    a\n  z: 1\n', 'c\n', '  ca: |\n    c\n  z: 1\n'],
    [
      'a block whose indent indicator is last',
      '  ca: |-2 # |4\n     a\n  z: 1\n',
      'c\n',
      '  ca: |2 # |4\n     c\n  z: 1\n',
    ],
    ['a word that only starts like a boolean', '  ca: abc\n', 'yesterday', '  ca: yesterday\n'],
    ['a word that only ends like a boolean', '  ca: abc\n', 'untrue', '  ca: untrue\n'],
    ['a word that only starts like a number', '  ca: abc\n', '1kg', '  ca: 1kg\n'],
    ['a value that starts with a dash', '  ca: abc\n', '-abc', '  ca: "-abc"\n'],
    ['a block with CRLF', '  ca: |\r\n    a\r\n  z: 1\r\n', 'c\nd\n', '  ca: |\r\n    c\r\n    d\r\n  z: 1\r\n'],
  ])('keeps the existing quoting style unless that would change the value: %s', (_what, lines, text, expected) => {
    expect(set(lines, text)).toBe(expected);
  });
});

describe('adding a YAML field', () => {
  const add = (lines: string, value: Value, after = 'ca') =>
    changed(lines, (changes, machine) => changes.addField(machine, after, 'new', value));

  it.each<[string, string, Value, string]>([
    ['after the given sibling', '  ca: a\n  z: 1\n', 'x', '  ca: a\n  new: x\n  z: 1\n'],
    [
      'after the nested content of the sibling',
      '  ca:\n      b: c\n  z: 1\n',
      ['x'],
      '  ca:\n      b: c\n  new:\n      - x\n  z: 1\n',
    ],
    ['after a sibling without a value', '  ca:\n  z: 1\n', 'x', '  ca:\n  new: x\n  z: 1\n'],
    ['after a block scalar', '  ca: |\n    b\n\n  z: 1\n', 'x', '  ca: |\n    b\n  new: x\n\n  z: 1\n'],
    ['last if the sibling is missing', '  z: 1\n  y: 2\n', 'x', '  z: 1\n  y: 2\n  new: x\n'],
    ['at the end of a file without a final newline', '  ca: a', 'x', '  ca: a\n  new: x'],
    ['with CRLF', '  ca: a\r\n', 'x', '  ca: a\r\n  new: x\r\n'],
    ['as an empty list', '  ca: a\n', [], '  ca: a\n  new: []\n'],
    ['as a block of text', '  ca: a\n', 'x\ny\n', '  ca: a\n  new: |\n    x\n    y\n'],
    ['in quotes if a block would add a newline', '  ca: a\n', 'x\nk', '  ca: a\n  new: "x\\nk"\n'],
    ['as an empty mapping', '  ca: a\n', {}, '  ca: a\n  new: {}\n'],
    ['in quotes if it starts with a space', '  ca: a\n', ' x\ny\n', '  ca: a\n  new: " x\\ny\\n"\n'],
    ['as a list of mappings', '  ca: a\n', [{ crt: 'x', key: 'k' }], '  ca: a\n  new:\n    - crt: x\n      key: k\n'],
  ])('places and formats the new field without changing existing lines: %s', (_where, lines, value, expected) => {
    expect(add(lines, value)).toBe(expected);
  });

  it('uses the indentation of sibling fields, or four spaces by default', () => {
    const addWhole = (text: string) =>
      changedWhole(text, (changes, root) => changes.addField(root, 'ca', 'new', { l: ['x'] }));

    expect(addWhole('ca: a\n')).toBe('ca: a\nnew:\n    l:\n        - x\n');
    expect(addWhole('ca: a\nz:\n y: 1\n')).toBe('ca: a\nnew:\n l:\n  - x\nz:\n y: 1\n');
    expect(addWhole('ca: a\nz: {y: 1}\n')).toBe('ca: a\nnew:\n    l:\n        - x\nz: {y: 1}\n');
  });

  it('inserts into a flow mapping after the requested sibling field, or last if that sibling is missing', () => {
    const inBrackets = (lines: string) =>
      changed(lines, (changes, machine) => changes.addField(node(machine, 'm') as YAMLMap, 'ca', 'new', ['x']));

    expect(inBrackets('  m: {ca: 1, z: 2} # kept\n')).toBe('  m: {ca: 1, "new": ["x"], z: 2} # kept\n');
    expect(inBrackets('  m: { z: 2 }\n')).toBe('  m: { z: 2, "new": ["x"] }\n');
    expect(inBrackets('  m: {}\n')).toBe('  m: {"new": ["x"]}\n');
    expect(inBrackets('  m: {ca, z: 2}\n')).toBe('  m: {ca, "new": ["x"], z: 2}\n');
  });
});

describe('removing a YAML field', () => {
  const remove = (lines: string, key = 'ca') => changed(lines, (changes, machine) => changes.removeField(machine, key));

  it.each([
    ['with a trailing comment', '  a: 1\n  ca: x # gone\n  z: 1\n', '  a: 1\n  z: 1\n'],
    ['with nested content', '  ca:\n    crt: x\n    key: |\n      y\n  z: 1\n', '  z: 1\n'],
    ['without a value', '  a: 1\n  ca:\n  z: 1\n', '  a: 1\n  z: 1\n'],
    ['with its list in brackets', '  a: 1\n  ca: [x,\n    y]\n  z: 1\n', '  a: 1\n  z: 1\n'],
    [
      'with comments between its items, which are kept',
      '  ca:\n    # mine\n    - x\n    # yours\n    - y\n  z: 1\n',
      '    # mine\n    # yours\n  z: 1\n',
    ],
    ['at the end of a file without a final newline', '  a: 1\n  ca: x', '  a: 1'],
    ['at the end of a CRLF file without a final newline', '  a: 1\r\n  ca: x', '  a: 1'],
    ['before a last line that has no newline', '  ca: x\n  z: 1', '  z: 1'],
    ['at the end', '  a: 1\n  ca: x\n', '  a: 1\n'],
    ['that is not there', '  a: 1\n', '  a: 1\n'],
  ])('leaves the rest of the text intact for a field %s', (_how, lines, expected) => {
    expect(remove(lines)).toBe(expected);
  });

  it('can remove the only field of a document', () => {
    const removeWhole = (text: string) => changedWhole(text, (changes, root) => changes.removeField(root, 'ca'));

    expect(removeWhole('ca: x')).toBe('');
    expect(removeWhole('ca:\n- x\n- y')).toBe('');
    expect(removeWhole('ca:\n- x\n- y\nz: 1')).toBe('z: 1');
  });

  it('also removes the separating comma if the field is in a flow mapping', () => {
    const inBrackets = (lines: string) =>
      changed(lines, (changes, machine) => changes.removeField(node(machine, 'm') as YAMLMap, 'ca'));

    expect(inBrackets('  m: {ca: 1, z: 2}\n')).toBe('  m: {z: 2}\n');
    expect(inBrackets('  m: {a: 1, ca: 2, z: 3}\n')).toBe('  m: {a: 1, z: 3}\n');
    expect(inBrackets('  m: {a: 1, ca: 2}\n')).toBe('  m: {a: 1}\n');
    expect(inBrackets('  m: { ca: 2 }\n')).toBe('  m: {  }\n');
  });
});

describe('YAML list items', () => {
  const items = (lines: string, change: (changes: Changes, at: YAMLSeq) => Edit[]) =>
    changed(lines, (changes, machine) => change(changes, list(machine, 'l')));
  const add = (lines: string, at: number, ...values: Value[]) =>
    items(lines, (changes, of) => changes.addItems(of, at, values));
  const remove = (lines: string, ...positions: number[]) =>
    items(lines, (changes, of) => changes.removeItems(of, new Set(positions)));
  const block = '  l:\n    - a\n    # yours\n    - b\n    - c # kept\n  z: 1\n';

  it('can be inserted at the start, in the middle and at the end', () => {
    expect(add(block, 0, 'x')).toBe('  l:\n    - x\n    - a\n    # yours\n    - b\n    - c # kept\n  z: 1\n');
    expect(add(block, 2, 'x', 'k')).toBe(
      '  l:\n    - a\n    # yours\n    - b\n    - x\n    - k\n    - c # kept\n  z: 1\n',
    );
    expect(add(block, 3, { crt: 'x' })).toBe(
      '  l:\n    - a\n    # yours\n    - b\n    - c # kept\n    - crt: x\n  z: 1\n',
    );
    expect(add(block, 3)).toBe(block);
    expect(add('  l:\n    - a\n', 1, 'x\nk\n', [], {})).toBe(
      '  l:\n    - a\n    - |\n      x\n      k\n    - []\n    - {}\n',
    );
    expect(add('  l:\n  - a', 1, 'x')).toBe('  l:\n  - a\n  - x');
    expect(add('  l:\n  -\n  -\n', 2, 'x')).toBe('  l:\n  -\n  -\n  - x\n');
    expect(add('  l:\n  -\n    a: b\n', 1, 'x')).toBe('  l:\n  -\n    a: b\n  - x\n');
    expect(add('  l:\n  -\n    a: b\n', 0, 'x')).toBe('  l:\n  - x\n  -\n    a: b\n');
  });

  it('are added with the indentation of the other items, or four spaces by default', () => {
    const value = { p: { q: 'x' } };

    expect(add('  l:\n    - a\n', 1, value)).toBe('  l:\n    - a\n    - p:\n          q: x\n');
    expect(add('  l:\n    - a\n    - b:\n         c: 1\n', 2, value)).toBe(
      '  l:\n    - a\n    - b:\n         c: 1\n    - p:\n         q: x\n',
    );
  });

  it('can be inserted into a flow list', () => {
    expect(add('  l: [a, b]\n', 0, 'x')).toBe('  l: ["x", a, b]\n');
    expect(add('  l: [a, b]\n', 1, 'x')).toBe('  l: [a, "x", b]\n');
    expect(add('  l: [ a ]\n', 1, { crt: 'x' })).toBe('  l: [ a, {"crt": "x"} ]\n');
    expect(add('  l: [a]\n', 1, { crt: 'x', key: 'k' }, ['m', 'n'])).toBe(
      '  l: [a, {"crt": "x", "key": "k"}, ["m", "n"]]\n',
    );
    expect(add('  l: []\n', 0, 'x', 'y')).toBe('  l: ["x", "y"]\n');
  });

  it('can be removed by positions given in any order', () => {
    expect(remove(block, 2, 0)).toBe('  l:\n    # yours\n    - b\n  z: 1\n');
    expect(remove(block, 2, 1)).toBe('  l:\n    - a\n    # yours\n  z: 1\n');
    expect(remove('  l:\n    -\n    - b\n', 0)).toBe('  l:\n    - b\n');
    expect(remove(block, 1)).toBe('  l:\n    - a\n    # yours\n    - c # kept\n  z: 1\n');
    expect(remove('  l:\n  - a\n  - b', 1)).toBe('  l:\n  - a');
    expect(remove('  l:\n  - a\n  - b\n  - c', 1, 2)).toBe('  l:\n  - a');
    expect(remove('  l:\n  - a\n  - b\n  - c', 0, 2)).toBe('  l:\n  - b');
    expect(remove(block)).toBe(block);
    expect(remove('  l: [a, b]\n')).toBe('  l: [a, b]\n');
    expect(remove('  l:\n    - a\n    - ~ # gone\n    - b\n', 1)).toBe('  l:\n    - a\n    - b\n');
  });

  it('are removed from a flow list with their commas', () => {
    expect(remove('  l: [a, b, c]\n', 0)).toBe('  l: [b, c]\n');
    expect(remove('  l: [a, b, c]\n', 2, 1)).toBe('  l: [a]\n');
    expect(remove('  l: [a, b, c]\n', 0, 2)).toBe('  l: [b]\n');
    expect(remove('  l: [ a, b ]\n', 0, 1)).toBe('  l: [  ]\n');
    expect(remove('  l: [a, b, c, d, e]\n', 0, 1, 3)).toBe('  l: [c, e]\n');
  });

  it('can be replaced in place', () => {
    const replace = (lines: string, at: number, value: Value) =>
      items(lines, (changes, of) => changes.replaceItem(of, at, value));

    expect(replace(block, 1, 'x')).toBe('  l:\n    - a\n    # yours\n    - x\n    - c # kept\n  z: 1\n');
    expect(replace('  l: [a]\n', 0, 'x')).toBe('  l: ["x"]\n');
    expect(replace('  l: [a, b]\n', 1, { x: 'y' })).toBe('  l: [a, {"x": "y"}]\n');
  });
});

describe('applying a list of text edits to a YAML file', () => {
  it('throws if two edits overlap', () => {
    const edits = [
      { start: 0, end: 4, text: '' },
      { start: 3, end: 5, text: 'x' },
    ];

    expect(() => applyEdits('0123456789', edits)).toThrow(new RangeError('edits overlap at offset 3'));
  });

  it('applies an insertion before a deletion at the same offset', () => {
    const edits = [
      { start: 1, end: 3, text: '' },
      { start: 1, end: 1, text: 'x' },
    ];

    expect(applyEdits('01234', edits)).toBe('0x34');
  });

  it('applies edits in text order, whatever order they are given in', () => {
    const edits = [
      { start: 5, end: 5, text: 'b' },
      { start: 1, end: 2, text: 'a' },
    ];

    expect(applyEdits('01234567', edits)).toBe('0a234b567');
  });
});
