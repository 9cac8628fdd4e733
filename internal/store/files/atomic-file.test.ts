import { describe, expect, it } from 'vitest';
import { createDisk, createMemoryFiles } from '../../../test/builders/memory-files.ts';
import { replaceFile } from './atomic-file.ts';

describe('replacing a file atomically', () => {
  it('fails if the file reads back differently from what was written', async () => {
    const files = createMemoryFiles(createDisk('/cluster'));
    const lying = { ...files, read: async () => new Uint8Array(Buffer.from('something else')) };
    const write = (means: typeof files) =>
      replaceFile({ files: means, uniqueName: () => 'one' }, '/cluster/secrets.yaml', Buffer.from('what was meant'));

    await expect(write(files)).resolves.toBeUndefined();
    await expect(write(lying)).rejects.toThrow('reads back differently from what was written');
  });
});
