import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { lastWords } from './hook-output.ts';

const BODY = 'MC4CAQAwBQYDK2VwBCIEIH7pWqfS0cq2sNYQ';
const SHORT = 'dGhlIGVuZCBvZiBpdA==';

describe('the excerpt of an evacuation hook’s output', () => {
  it.each([
    ['nothing', '', ''],
    ['one line', 'waiting for 3 replicas\n', 'waiting for 3 replicas'],
    ['the last three lines', 'a\nb\n\n  c  \r\nd\n', 'b / c / d'],
    ['no colours', '\u001b[31;1mno such node\u001b[0m', 'no such node'],
    ['no window title sequence', '\u001b]0;owned\u0007done', 'done'],
    ['no control or text-direction characters', 'a\u0007b\u0085c\u202ed\tz', 'a b c d z'],
    ['no eight-bit escape sequence', 'a\u009b2Jb\u009b', 'ab'],
    ['spaces in place of NUL and other control bytes', 'caf\u00e9 \u0000\u0001 ok', 'caf\u00e9   ok'],
  ])('is a single line of plain text that contains %s', (_what, printed, expected) => {
    assert.equal(lastWords(printed), expected);
  });

  it('is limited to the last 300 characters', () => {
    assert.equal(lastWords(`${'.'.repeat(200)}begin${'.'.repeat(298)}ab`), `…${'.'.repeat(298)}ab`);
  });

  it.each([
    [
      'a PEM key',
      `key:\n-----BEGIN ED25519 PRIVATE KEY-----\n${BODY}\n${SHORT}\n-----END ED25519 PRIVATE KEY-----\nfailed`,
    ],
    ['a PEM key without its header', `${SHORT}\n${BODY}\n-----END PRIVATE KEY-----\nfailed`],
    ['the tail of a PEM key', `${SHORT}\n-----END PRIVATE KEY-----\nfailed`],
    ['a PEM key without its footer', `failed\n-----BEGIN PRIVATE KEY-----\n${BODY}\n${SHORT}`],
    ['a base64-encoded key', `failed with LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0t${BODY}${SHORT}`],
  ])('redacts private keys: %s', (_what, printed) => {
    const words = lastWords(printed);

    assert.match(words, /failed/);
    assert.match(words, /\[removed\]/);
    for (const secret of [BODY, SHORT, BODY.slice(0, 20)]) assert.ok(!words.includes(secret), words);
  });

  it('keeps short names, numbers and paths', () => {
    const words = 'volume pvc-0a1b2c3d of longhorn-system/node-1: 2 of 3 replicas at /var/lib/longhorn';

    assert.equal(lastWords(words), words);
  });
});
