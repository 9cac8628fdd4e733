import { expect, it } from 'vitest';
import { exportFingerprint, openBundle } from '../../pkg/bundle/index.ts';
import { aBundleDocument, bundleFixture } from '../../test/builders/bundle.ts';
import { attach, splitAttachments } from './attachments.ts';

const BUNDLE = String(bundleFixture('secrets-v1.14.txt'));
const RECORD = new Map([['rotation.yaml', `talos: ${'k'.repeat(300)}\n`]]);
const split = (text: string) => splitAttachments({ path: 'export.yaml', expose: () => Buffer.from(text) });

it('an export (a bundle with attached files) still parses as a bundle, and splits back into the original bundle and files', async () => {
  const document = await openBundle(Buffer.from(attach(BUNDLE, RECORD)), { path: 'export.yaml' });

  const { bundle, blocks } = splitAttachments(document);

  expect(exportFingerprint(document.bundle)).toBe(exportFingerprint((await aBundleDocument()).bundle));
  expect([String(bundle), blocks]).toEqual([BUNDLE, [RECORD]]);
});

it('an export puts the rotation history in a separate attachment block, so that older Ichor releases can read the first block', () => {
  const history = new Map([['cluster-history.yaml', 'changes: []\n']]);

  const text = attach(BUNDLE, new Map([...RECORD, ...history]));

  expect(text.startsWith(attach(BUNDLE, RECORD))).toBe(true);
  expect(split(text).blocks).toEqual([RECORD, history]);
});

it('an export with no files to attach is identical to the bundle', () => {
  expect(attach(BUNDLE, new Map())).toBe(BUNDLE);
  expect(split(BUNDLE).blocks).toEqual([]);
});

it.each([
  ['CRLF line endings', attach(BUNDLE, RECORD).replaceAll('\n', '\r\n')],
  ['CR line endings', attach(BUNDLE, RECORD).replaceAll('\n', '\r')],
  ['trailing spaces', attach(BUNDLE, RECORD).replaceAll('\n', ' \n')],
  ['no final newline', attach(BUNDLE.trimEnd(), RECORD).trimEnd()],
  ['indented comments', attach(BUNDLE, RECORD).replaceAll('\n#', '\n    #')],
])('reads the files attached to an export that was reformatted to have %s', (_name, text) => {
  expect(split(text).blocks).toEqual([RECORD]);
});

it.each([
  ['is truncated', attach(BUNDLE, RECORD).slice(0, -100)],
  ['names an unknown file', attach(BUNDLE, new Map([['../rotation.yaml', 'x']]))],
])('reports an export as damaged if its block of attached files %s', (_name, text) => {
  expect(() => split(text)).toThrow('export.yaml: the ICHOR PRIVATE KEY ATTACHMENTS block is damaged');
});
