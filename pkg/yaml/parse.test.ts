import { describe, expect, it } from 'vitest';
import { decodeText, editYaml, encodeText, parseYaml } from './index.ts';

const lines = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => `${line(index)}\n`).join('');

describe('parseYaml', () => {
  it.each<[string, () => string, string]>([
    ['a large file', () => '- abcdefg\n'.repeat(700_000), 'exceeds the limit of 4 MiB'],
    ['many lines', () => '\n'.repeat(200_000), 'exceeds the limit of 100,000 lines'],
    ['many keys', () => lines(80_000, (index) => `k${index}: v`), 'exceeds the limit of 30,000 keys and list items'],
    ['a long flow list', () => `[${'a,'.repeat(31_000)}]`, 'exceeds the limit of 30,000 keys and list items'],
    ['many tokens', () => `[${','.repeat(1_000_000)}]`, 'exceeds the limit of 300,000 YAML tokens'],
    ['deep nesting', () => '['.repeat(100_000), 'exceeds the limit of 64 levels of nesting'],
    ['many documents', () => '---\n'.repeat(2_000), 'exceeds the limit of 1,000 documents'],
    ['many aliases', () => `- &a x\n${'- *a\n'.repeat(1_001)}`, 'exceeds the limit of 1,000 aliases'],
    [
      'nested aliases',
      () => `- &a0 [x]\n${lines(30, (n) => `- &a${n + 1} [*a${n}, *a${n}]`)}`,
      'aliases that expand beyond',
    ],
    [
      'aliases of a long string',
      () => `- &a ${'x'.repeat(10_000)}\n${'- *a\n'.repeat(500)}`,
      'aliases that expand beyond',
    ],
    ['a cycle', () => '- &a x\n- &a [*a]', 'unresolved alias) at line 2'],
    ['a million syntax errors', () => `a: "${'\\q'.repeat(1_000_000)}"`, 'bad dq escape) at line 1'],
    ['a duplicate key', () => '1: a\n"1": b', 'duplicate key) at line 2'],
    ['a code fence', () => '```yaml\na: 1\n```', 'starts with a Markdown code fence'],
    ['a non-breaking space', () => 'a:\u00A01\nb: 2', 'has a non-breaking space after a colon at line 1'],
    ['a Terraform object', () => '{\n  "certs" = {\n    "os" = "a"\n  }\n}\n', 'terraform output -json NAME'],
    ['a list of Terraform outputs', () => 'ip = "a"\nmachine_secrets = <sensitive>\n', 'terraform output -json NAME'],
    ['a Terraform string', () => '<<EOT\ncontext: a\ncontexts: {}\n\nEOT\n', 'terraform output -raw NAME'],
    ['a Terraform string as JSON', () => JSON.stringify('context: a\ncontexts: {}\n'), 'terraform output -raw NAME'],
    ['YAML in base64', () => btoa('cluster:\n  id: a\n'), 'base64 -d'],
    ['JSON in base64', () => btoa('{"cluster": {}}'), 'base64 -d'],
    ['a bad merge key', () => '<<: 1', 'a merge key does not refer to a mapping'],
  ])('refuses oversized or malformed YAML and explains why: %s', (_name, text, message) => {
    expect(() => parseYaml(text())).toThrow(message);
  });

  it.each([
    'a: 1\rb: 2\r',
    '\uFEFFa: 1\r\nb: 2',
    '---\na: 1\nb: 2\n---\n# end\n',
    '<<: {a: 1}\nb: 2',
    '{\n\t"a":1,"b":2\n}',
  ])('accepts the unusual but valid YAML %j', (text) => {
    expect(parseYaml(text)).toEqual({ a: 1, b: 2 });
  });
});

describe('converting between file bytes and text', () => {
  it.each([
    ['utf-8', 'efbbbfc3a9'],
    ['utf-16le', 'fffee900'],
    ['utf-16be', 'feff00e9'],
  ] as const)('decodes and encodes text that has a byte order mark: %s', (encoding, hex) => {
    expect(decodeText(Buffer.from(hex, 'hex'))).toBe('\uFEFFé');
    expect(Buffer.from(encodeText('\uFEFFé', encoding)).toString('hex')).toBe(hex);
  });

  it.each(['61e962', '61006200'])('refuses Latin-1, and UTF-16 without a BOM, as talosctl does: %s', (hex) => {
    expect(() => decodeText(Buffer.from(hex, 'hex'))).toThrow('Save it as UTF-8');
  });
});

describe('setting a value in YAML text', () => {
  it.each(['true', '1.10', 'x: y # z', 'two\nlines', ''])('writes strings that read back unchanged: %j', (value) => {
    expect(parseYaml(editYaml('a: old\n', [{ path: ['a'], value }]))).toEqual({ a: value });
  });

  it('keeps comments when it adds a key', () => {
    expect(editYaml('# top\na:\n    b: 1 # one\n', [{ path: ['a', 'c'], value: 2 }])).toBe(
      '# top\na:\n    b: 1 # one\n    c: 2\n',
    );
  });

  it('keeps the old value at an alias when the anchored mapping is edited', () => {
    const edited = editYaml('a: &shared {key: old}\nb: *shared\n', [{ path: ['a', 'key'], value: 'new' }]);

    expect(parseYaml(edited)).toEqual({ a: { key: 'new' }, b: { key: 'old' } });
  });
});
