import { describe, expect, it } from 'vitest';
import { inChunks } from '../../../test/builders/logs.ts';
import { readTarEntry, streamFirstFile } from './tar.ts';

function anEntry(name: string, content: string): Buffer {
  const header = Buffer.alloc(512);
  header.write(name, 0);
  header.write(`${content.length.toString(8).padStart(11, '0')}\0`, 124);
  return Buffer.concat([header, Buffer.from(content)]);
}

function padded(entry: Buffer): Buffer {
  return Buffer.concat([entry, Buffer.alloc((512 - (entry.length % 512)) % 512)]);
}

describe('reading a named entry from a tar archive', () => {
  it('reads an archive without padding or end marker, as Talos sends it', () => {
    expect(readTarEntry(anEntry('kubeconfig', 'apiVersion: v1\n'), 'kubeconfig').toString()).toBe('apiVersion: v1\n');
  });

  it('skips the entries before the requested one in an archive with padding and an end marker', () => {
    const archive = Buffer.concat([
      padded(anEntry('a', 'x'.repeat(700))),
      padded(anEntry('b', 'yes')),
      Buffer.alloc(1024),
    ]);

    expect(readTarEntry(archive, 'b').toString()).toBe('yes');
  });

  it.each([
    ['a missing entry', anEntry('other', 'x'), 'there is no entry kubeconfig'],
    [
      'content that is cut off',
      anEntry('kubeconfig', 'hello').subarray(0, 514),
      'the content of kubeconfig is truncated',
    ],
    ['an empty archive', Buffer.alloc(0), 'there is no entry kubeconfig'],
    ['a size that is not a number', Buffer.from(`kubeconfig${'\0'.repeat(114)}zzz`.padEnd(600, '\0')), 'is truncated'],
  ])('fails if the entry is absent or damaged (%s)', (_name, archive, message) => {
    expect(() => readTarEntry(archive, 'kubeconfig')).toThrow(message);
  });
});

describe('streaming the first file of a tar archive', () => {
  const read = async (archive: Buffer, bytes: number) =>
    (await Array.fromAsync(streamFirstFile(inChunks(archive, bytes)))).join('');

  it.each([1, 100, 512, 5_000])('skips a PAX extended header in an archive read in %i-byte chunks', async (bytes) => {
    const extended = padded(anEntry('pax', 'y'.repeat(600))).fill('x', 156, 157);
    const archive = Buffer.concat([extended, padded(anEntry('log', 'z'.repeat(700))), Buffer.alloc(1024)]);

    expect(await read(archive, bytes)).toBe('z'.repeat(700));
  });

  it('reads an empty file, and refuses an archive that is truncated or has no file', async () => {
    expect(await read(anEntry('log', ''), 100)).toBe('');
    await expect(read(anEntry('log', 'hello').subarray(0, 514), 100)).rejects.toThrow('truncated');
    await expect(read(Buffer.alloc(1024), 100)).rejects.toThrow('holds no file');
  });
});
