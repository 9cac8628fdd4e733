import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseCertificates, scanCertificates } from './index.ts';
import { remembered } from './remember.ts';

describe('the cache of parsed PEM text', () => {
  function counted(limit: number) {
    const reads: string[] = [];
    const read = remembered((text) => {
      reads.push(text);
      return { text };
    }, limit);
    return { read, reads };
  }

  it('parses the same text only once', () => {
    const { read, reads } = counted(100);

    expect(read('a')).toBe(read('a'));
    expect(reads).toEqual(['a']);
  });

  it('evicts the least recently used entry when it is full', () => {
    const { read, reads } = counted(8);

    for (const text of ['aa', 'bb', 'cc', 'dd', 'aa', 'ee', 'aa', 'bb']) read(text);

    expect(reads).toEqual(['aa', 'bb', 'cc', 'dd', 'ee', 'bb']);
  });

  it('does not store a text that is too large for its size limit', () => {
    const { read, reads } = counted(8);

    for (const text of ['a', 'long', 'long', 'a']) read(text);

    expect(reads).toEqual(['a', 'long', 'long']);
  });

  it('does not store a text that contains a private key', () => {
    const certificate = readFileSync(new URL('testdata/os.crt', import.meta.url), 'utf8');
    const withKey = `${certificate}-----BEGIN ED25519 PRIVATE KEY-----\nAA==\n-----END ED25519 PRIVATE KEY-----\n`;

    expect(scanCertificates(certificate)).toBe(scanCertificates(certificate));
    expect(scanCertificates(withKey)).not.toBe(scanCertificates(withKey));
  });

  it('returns a separate array to each caller of parseCertificates', () => {
    const pem = readFileSync(new URL('testdata/os.crt', import.meta.url), 'utf8');

    const first = parseCertificates(pem);
    first.pop();

    expect(parseCertificates(pem)).toHaveLength(1);
    expect(scanCertificates(pem).certificates).toHaveLength(1);
  });
});
