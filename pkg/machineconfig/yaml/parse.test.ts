import { describe, expect, it } from 'vitest';
import { documentOf, parseMachineConfig } from './parse.ts';

const MACHINE = 'machine:\n  type: worker\n';

/** The error from parsing `text`, if any. */
function fault(text: string): string | undefined {
  try {
    parseMachineConfig(text, 'w');
  } catch (error) {
    const { kind, message } = error as { kind: string; message: string };
    return `${kind}: ${message}`;
  }
  return undefined;
}

describe('the YAML documents of a machine config', () => {
  it('are found by kind, with their start offsets', () => {
    const config = parseMachineConfig(
      `# head\nkind: A\n---\n${MACHINE}other:\n  x: y\n---\n# c\nkind: B\nname: b\n`,
      'w',
    );

    expect(config.documents.map(({ kind, start }) => [kind, start])).toEqual([
      ['A', 7],
      ['v1alpha1', 15],
      ['B', 57],
    ]);
    for (const at of [15, 57]) expect(config.text.slice(at, at + 4)).toBe('---\n');
    expect(config.legacy).toBe(documentOf(config, 'v1alpha1'));
    expect(documentOf(config, 'C')).toBeUndefined();
    expect({ where: config.where, eol: config.eol }).toEqual({ where: 'w', eol: '\n' });
  });

  it('are skipped if they are empty or null', () => {
    expect(parseMachineConfig(`---\n---\nnull\n---\n~\n---\n${MACHINE}---\n# tail\n`).documents).toHaveLength(1);
  });

  it.each([
    [`${MACHINE}---\n\n- a\n`, 'w, line 5: expected a document of fields, found a list or a single value'],
    [`${MACHINE}---\nkind\n`, 'w, line 4: expected a document of fields, found a list or a single value'],
    ['kind: A\n', 'w: has no v1alpha1 document (machine: and cluster:); expected a whole Talos machine configuration'],
    ['', 'w: has no v1alpha1 document (machine: and cluster:); expected a whole Talos machine configuration'],
  ])('must be mappings and include a v1alpha1 document: %j', (text, message) => {
    expect(fault(text)).toBe(`not-a-machine-configuration: ${message}`);
  });

  it('must be unique by kind and name', () => {
    const one = (name: string) => `---\nkind: A\n${name}`;

    expect(fault(`${MACHINE}${one('name: a\n')}${one('name: b\n')}${one('')}`)).toBeUndefined();
    expect(fault(`${MACHINE}${one('name: 1.0\n')}${one('name: 1\n')}`)).toBeUndefined();
    expect(fault(`${MACHINE}${one('')}${one('')}`)).toBe(
      'duplicate-document: w, line 6: a second A document; the first is at line 4',
    );
    expect(fault(`${MACHINE}${one('name: a\n')}${one('name: a\n')}`)).toBe(
      'duplicate-document: w, line 7: a second A a document; the first is at line 4',
    );
    expect(fault(`${MACHINE}---\napiVersion: v1alpha1\n`)).toBe(
      'duplicate-document: w, line 4: a second v1alpha1 document; the first is at line 1',
    );
  });
});

describe('the YAML mapping keys of a machine config', () => {
  it.each([
    [`${MACHINE}x: 1\nmachine: {}\n`, 'duplicate-key: w, line 4, machine: duplicate key'],
    [`${MACHINE}x: 1\nx: 2\n`, 'duplicate-key: w, line 4, x: duplicate key'],
    [`${MACHINE}  a: 1\n  a: 2\n`, 'duplicate-key: w, line 4, machine.a: duplicate key'],
    [
      `${MACHINE}<<: {}\n`,
      'indirect-value: w, line 3, <<: a merge key can bring in certificates and keys from elsewhere; write the fields out',
    ],
    [
      `${MACHINE}  <<: {}\n`,
      'indirect-value: w, line 3, machine.<<: a merge key can bring in certificates and keys from elsewhere; write the fields out',
    ],
  ])('are refused if they are duplicates or merge keys: %j', (text, message) => {
    expect(fault(text)).toBe(message);
  });

  it.each([
    `${MACHINE}---\nkind: A\nx: 1\n---\nkind: B\nx: 1\n`,
    `${MACHINE}  x: 1\ncluster:\n  x: 1\n`,
    `${MACHINE}other:\n  a: 1\n  a: 2\n  <<: {}\n`,
  ])('may repeat in different mappings, or inside a section that Ichor does not read: %j', (text) => {
    expect(fault(text)).toBeUndefined();
  });
});

describe('a config that is not valid YAML', () => {
  it.each([
    ['cluster: {\n', 'line 4: Flow map in block collection must be sufficiently indented and end with a }'],
    ['  ca: "a" b\n', 'line 3: Unexpected scalar at node end'],
    ['other: [a,\ncluster: {}\n', 'line 4: Unexpected flow-error-end at node end'],
  ])('is refused with the message from the YAML parser: %j', (text, message) => {
    expect(fault(`${MACHINE}${text}`)).toBe(`not-yaml: w, ${message}`);
  });
});

describe('the YAML aliases of a machine config document', () => {
  it('may expand to at most 200000 tokens, even in sections that are not read', () => {
    // A list of 312 items is 625 tokens with its commas and brackets.
    const bomb = (aliases: number) =>
      `a: &a [${Array(312).fill('x').join()}]\nb: [${Array(aliases).fill('*a').join()}]\n`;

    expect(fault(`${MACHINE}${bomb(320)}`)).toBeUndefined();
    expect(fault(`${MACHINE}${bomb(321)}`)).toBe(
      'aliases: w, line 4: its aliases expand to more than 200000 words; Talos refuses such a document too',
    );
  });
});

describe('a config section that the parser skips', () => {
  const skipped = (written: string) => fault(`${MACHINE}other: ${written}\ncluster: {}\n`);

  it.each(["''", "'a'", "'it''s'", "''''", "'it'''", '""', '"a"', '"\\""', '"a\\\\"', '"\\\\\\""', '"a\\\\b"'])(
    'may contain a correctly closed quoted string: %s',
    (word) => {
      expect(skipped(word)).toBeUndefined();
    },
  );

  it.each(["'", "'a", "'it''", "'''", "'a''''", '"', '"a', '"\\"', '"a\\"', '"a\\\\\\"'])(
    'is refused if it has the unclosed quote %s',
    (word) => {
      const message = 'not-yaml: w, line 3: unterminated quoted string';

      expect(fault(`${MACHINE}other: ${word}\n`)).toBe(message);
      expect(fault(`${MACHINE}other: ${word}`)).toBe(message);
      expect(fault(`${MACHINE}other: ${word}\ncluster: {}\n`)).toBe(message);
    },
  );

  it('does not shift the line numbers of errors further down the file', () => {
    const left = '  files:\n    - a\n\n    # b\n    - c\n';

    expect(fault(`${MACHINE}${left}  ca: {\ncluster: {}\n`)).toMatch(/^not-yaml: w, line (?:8|9): /);
    expect(fault(`${MACHINE}${left}  ca: *a\n`)).toBeUndefined();
    expect(fault(`${MACHINE}${left}cluster: {}\ncluster: {}\n`)).toBe(
      'duplicate-key: w, line 9, cluster: duplicate key',
    );
  });

  it('may be nested at most 100 levels deep, like a parsed section', () => {
    const brackets = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);
    const tooDeep = 'nesting: w, line 3: is nested more than 100 levels deep';

    expect(skipped(brackets(100))).toBeUndefined();
    expect(skipped(brackets(101))).toBe(tooDeep);
    expect(fault(`${MACHINE}config: ${brackets(110)}\n`)).toBe(tooDeep);
  });

  it('shares its nesting limit with parsed sections: a parsed block mapping over 100 levels deep is refused', () => {
    const levels = (depth: number) =>
      Array.from({ length: depth }, (_, level) => `${' '.repeat(level + 1)}a:\n`).join('');

    expect(fault(`${MACHINE}config:\n${levels(97)}`)).toBeUndefined();
    expect(fault(`${MACHINE}config:\n${levels(98)}`)).toBeUndefined();
    expect(fault(`${MACHINE}config:\n${levels(99)}`)).toBe('nesting: w, line 102: is nested more than 100 levels deep');
  });
});
