import { expect, it } from 'vitest';
import { fromFileSystem } from './error.ts';

it('says that a file which cannot be replaced is a mount point, and what to mount instead', () => {
  const error = fromFileSystem({ code: 'EBUSY', syscall: 'rename' }, 'config', {
    doing: 'write it',
    outcome: 'not-done',
  });

  expect(String(error)).toMatch(/config: could not write it: .*mount point.*Mount its folder/);
});
