import { describe, expect, it } from 'vitest';
import { CST } from 'yaml';
import { type SkimSink, skim } from './skim.ts';

const INTEREST = { whole: new Set(['kind', 'list']), partial: new Map([['machine', new Set(['ca', '<<'])]]) };

const MARKS: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];

/** Skims `text`. Returns the text left to parse (`…` marks skipped parts), the keys and the document starts. */
function skimmed(text: string) {
  let read = '';
  let length = 0;
  const keys: string[] = [];
  const sink: SkimSink = {
    lexeme: (lexeme) => {
      // The lexer's control characters for scalars, documents and the ends of flow collections.
      const isMark = lexeme.length === 1 && MARKS.includes(lexeme);
      read += isMark ? '' : lexeme;
      length += isMark ? 0 : lexeme.length;
    },
    skip: (skipped) => {
      if (skipped > 0 && !read.endsWith('…')) read += '…';
      length += skipped;
    },
    key: (parent, key, offset) => {
      expect(text.slice(offset).replace(/^["']/, '')).toMatch(new RegExp(`^${key.replaceAll("'", "''")}`));
      keys.push(parent === undefined ? key : `${parent}.${key}`);
    },
    document: () => keys.push('---'),
    word: () => undefined,
  };
  skim(text, INTEREST, sink);
  expect(length).toBe(text.length);
  return { read, keys };
}

describe('skimming a YAML document so that only the requested keys are parsed', () => {
  it('passes the requested keys and subkeys to the parser, and skips the rest', () => {
    expect(
      skimmed('kind: x\nmachine:\n  ca:\n    crt: y\n  files:\n    - a\n  end: 1\nother:\n  ca: z\nlist:\n- a\n- b\n'),
    ).toEqual({
      read: 'kind: x\nmachine:\n  ca:\n    crt: y\n…list:\n- a\n- b\n',
      keys: ['---', 'kind', 'machine', 'machine.ca', 'machine.files', 'machine.end', 'other', 'list'],
    });
  });

  it('treats unindented list items as part of their key', () => {
    expect(skimmed('other:\n- machine: 1\n- kind: 2\nkind: x\n')).toEqual({
      read: '…kind: x\n',
      keys: ['---', 'other', 'kind'],
    });
    expect(skimmed('machine:\n  files:\n  - ca: 1\n  ca: 2\n').read).toBe('machine:\n…  ca: 2\n');
  });

  it('lists only the keys of the top two nesting levels as found', () => {
    expect(skimmed('machine:\n  ca:\n    files: 1\n    ca: 2\n').keys).toEqual(['---', 'machine', 'machine.ca']);
    expect(skimmed('machine:\n    files:\n      ca: 1\n    ca: 2\n')).toEqual({
      read: 'machine:\n…    ca: 2\n',
      keys: ['---', 'machine', 'machine.files', 'machine.ca'],
    });
  });

  it('finds the requested keys in every document of a file, even if the documents are indented differently', () => {
    expect(skimmed('machine:\n  ca: 1\n---\nother: 1\n---\nmachine:\n    ca: 2\n---\nkind: x\n')).toEqual({
      read: 'machine:\n  ca: 1\n---\n…---\nmachine:\n    ca: 2\n---\nkind: x\n',
      keys: ['---', 'machine', 'machine.ca', '---', 'other', '---', 'machine', 'machine.ca', '---', 'kind'],
    });
  });

  it('ignores strings and flow items that look like keys', () => {
    expect(skimmed('other: |\n  machine:\n    ca: 1\nkind: x\n').keys).toEqual(['---', 'other', 'kind']);
    expect(skimmed('machine:\n  files: |\n    ca: 1\n  ca: 2\n').read).toBe('machine:\n…  ca: 2\n');
    expect(skimmed('other: "a\n kind: b"\nkind: x\n').keys).toEqual(['---', 'other', 'kind']);
    expect(skimmed('other: [a,\n kind, b]\nkind: x\n').keys).toEqual(['---', 'other', 'kind']);
    expect(skimmed('list: {a: [b,\n kind: c]}\nkind: x\n').keys).toEqual(['---', 'list', 'kind']);
  });

  it.each([
    ['"machine":\n  "ca": 1\n  "files": 2\n', ['---', 'machine', 'machine.ca', 'machine.files']],
    ["'machine':\n  'ca': 1\n  'it''s': 2\n", ['---', 'machine', 'machine.ca', "machine.it's"]],
    ['"mach\\u0069ne":\n  ca: 1\n', ['---']],
    ['? machine\n: x\n', ['---']],
  ])('recognizes simple quoted keys, but not escaped or explicit keys: %j', (text, keys) => {
    expect(skimmed(text).keys).toEqual(keys);
  });

  it.each([
    ['"mach\\u0069ne":\n  ca: 1\n', ['---']],
    ['machine:\n     !!map\n  ca:\n     crt: 1\n     key: 2\n  files: 3\n', ['---', 'machine']],
    ['{a: 1,\nother: 2,\nmachine: {files: 3}}\n', ['---']],
    ['  machine:\n    files: 1\n  other: 2\n', ['---']],
  ])('skips nothing if escapes, tags, braces or indentation keep it from identifying a key: %j', (text, keys) => {
    expect(skimmed(text)).toEqual({ read: text, keys });
  });

  it('does not mistake a key named "constructor" for a requested key', () => {
    expect(skimmed('constructor:\n  a: 1\nkind: x\n')).toEqual({
      read: '…kind: x\n',
      keys: ['---', 'constructor', 'kind'],
    });
    expect(skimmed('other: | constructor\n  a\nkind: x\n').keys).toEqual(['---', 'other', 'kind']);
  });

  it('does not treat lines after a document marker or directive as part of the preceding key', () => {
    expect(skimmed('machine:\n  ca: 1\n---\n  ca: 2\n  other: 3\n').keys).toEqual([
      ...['---', 'machine', 'machine.ca'],
      '---',
    ]);
    expect(skimmed('other: 1\n...\n%YAML 1.2\n# c\n\uFEFFkind: x\n')).toEqual({
      read: '…...\n%YAML 1.2\n# c\n\uFEFFkind: x\n',
      keys: ['---', 'other', '---', 'kind'],
    });
  });

  it('ends a skipped section at the next key even if a bracket is unclosed, or at an outdented list item', () => {
    expect(skimmed('other: [a,\nkind: x\nother: y\nkind: z\n').read).toBe('…kind: x\n…kind: z\n');
    expect(skimmed('machine:\n  files: 1\n- a\nkind: x\n').read).toBe('machine:\n…- a\nkind: x\n');
  });

  it('passes spaces and comments at the end of the file to the parser', () => {
    expect(skimmed('kind: x\n  ').read).toBe('kind: x\n  ');
    expect(skimmed('kind: x\n  # c').read).toBe('kind: x\n  # c');
  });

  it('keeps or skips comments and empty lines together with the preceding key', () => {
    expect(skimmed('# head\nkind: x\n\n# of other\nother:\n  # in other\n  a: 1\n\nlist: []\n').read).toBe(
      '# head\nkind: x\n\n# of other\n…list: []\n',
    );
    expect(skimmed('other:\n  a: 1\n# c\n  b: 2\nkind: x\n').read).toBe('…kind: x\n');
  });
});

describe('the tokens that are reported while a YAML document is skimmed for keys', () => {
  function wordsOf(yaml: string): string[] {
    const words: string[] = [];
    skim(yaml, INTEREST, {
      lexeme: () => undefined,
      skip: () => undefined,
      key: () => undefined,
      document: () => undefined,
      word: ({ type, text, offset, indent, line, flowDepth }) =>
        words.push(`${type} ${JSON.stringify(text)} @${offset} indent ${indent} line ${line} depth ${flowDepth}`),
    });
    return words;
  }

  it('include their offset, indent, line number and flow depth', () => {
    expect(wordsOf('a: |\n  x\n  y\nother:\n  - [b, {c: "d"}]\n')).toEqual([
      'scalar "a" @0 indent 0 line 0 depth 0',
      'map-value-ind ":" @1 indent 0 line 0 depth 0',
      'block-scalar-header "|" @3 indent 0 line 0 depth 0',
      'scalar "  x\\n  y\\n" @5 indent 0 line 1 depth 0',
      'scalar "other" @13 indent 0 line 2 depth 0',
      'map-value-ind ":" @18 indent 0 line 2 depth 0',
      'seq-item-ind "-" @22 indent 2 line 3 depth 0',
      'flow-seq-start "[" @24 indent 2 line 3 depth 1',
      'scalar "b" @25 indent 2 line 3 depth 1',
      'comma "," @26 indent 2 line 3 depth 1',
      'flow-map-start "{" @28 indent 2 line 3 depth 2',
      'scalar "c" @29 indent 2 line 3 depth 2',
      'map-value-ind ":" @30 indent 2 line 3 depth 2',
      'double-quoted-scalar "\\"d\\"" @32 indent 2 line 3 depth 2',
      'flow-map-end "}" @35 indent 2 line 3 depth 1',
      'flow-seq-end "]" @36 indent 2 line 3 depth 0',
    ]);
  });

  it('exclude markers, comments and whitespace, and tabs do not count as indentation', () => {
    expect(wordsOf('\uFEFF%YAML 1.2\n---\n# c\n  \ta # d\n...\n"{"\n')).toEqual([
      'scalar "a" @22 indent 2 line 3 depth 0',
      'double-quoted-scalar "\\"{\\"" @32 indent 0 line 5 depth 0',
    ]);
  });
});
